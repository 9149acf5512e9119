# SPDX-License-Identifier: Apache-2.0
"""The tests of the Helm chart share how it is rendered."""

import json
import os

import yaml

from harness import ROOT, find, run

CHART = ROOT / "deploy/kubernetes"
PLAIN = {"nodes": 1, "tls": {"enabled": False}, "auth": {"enabled": False}, "settings": {"insecure": True}}
EVERYTHING = {
    "nodes": 5, "antiAffinity": "required", "priorityClassName": "high", "imagePullSecrets": [{"name": "pull"}],
    "tls": {"existingSecret": "own-tls"}, "auth": {"existingSecret": "own-admin"},
    "cacheKeysSecret": "own-keys", "redisPasswordSecret": "own-redis", "sqs": {"existingSecret": "own-sqs"},
    "settings": {"cache-sealed": "card:", "memory": "redis", "redis-url": "redis://redis", "max-locks": 20_000_000},
    "persistence": {"storageClass": "fast"}, "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
    "external": {"type": "NodePort", "addresses": [f"edge.test:{30700 + node}" for node in range(5)]},
    "nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "data", "operator": "Exists"}],
    "podLabels": {"team": "shop"}, "podAnnotations": {"a": "b"}, "networkPolicy": {"clients": []},
    "extraVolumes": [{"name": "more", "secret": {"secretName": "own-tls"}}],
    "backup": {"claim": "saved", "upload": "rclone copy {} s3:$(date +%F)", "image": "tools", "envSecret": "s3"},
    "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
}


def confined(kubeconfig):
    """Returns the words that keep the command after them from reaching the developer's own Kubernetes cluster."""
    return ["env", *(f"--unset={name}" for name in os.environ if name.startswith(("KUBE", "HELM_"))),
            f"KUBECONFIG={kubeconfig}"]


def helm(*words, values={}, chart=CHART, kubeconfig=os.devnull, **options):
    values = {"image": {"repository": "syncline"}} | values
    return run(*confined(kubeconfig), find("helm"), *words, chart, "--namespace", "shop", "--values", "-",
               input=json.dumps(values), **options)


def render(values={}, release="syncline"):
    """Returns the objects by kind and name."""
    documents = yaml.safe_load_all(helm("template", release, values=values).stdout)
    return {(each["kind"], each["metadata"]["name"]): each for each in documents if each}


def selects(selector, labels):
    return selector.get("matchLabels", {}).items() <= labels.items()
