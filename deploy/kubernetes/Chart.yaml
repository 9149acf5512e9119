# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: syncline
description: Replicated locks, work queues and a coherent cache
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"
