# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: syncline
description: Replicated locks, work queues and a coherent cache
type: application
# `make docs` copies both from Sources/Common/Telemetry/Version.swift.
version: 0.15.0
appVersion: 0.15.0
kubeVersion: ">=1.30.0-0"
