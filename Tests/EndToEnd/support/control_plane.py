# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes control plane in the working directory. It has no kubelet, so its user reports the pods' states."""

import json
import os
import pathlib
import time

from harness import eventually, find, run, spawn
from support import chart
from support.chart import confined


def client(*words, **options):
    return run(*confined("config"), *words, **options)


def helm(*words, **options):
    """Runs a command that takes the chart."""
    return chart.helm(*words, kubeconfig="config", **options)


def on_release(command, **options):
    return client(find("helm"), "--namespace=shop", *command.split(), **options)


def kubectl(command, **options):
    return client("kubectl", "--namespace=shop", *command.split(), **options).stdout


def listed(kind):
    return {each["metadata"]["name"]: each for each in json.loads(kubectl(f"get {kind} -o json"))["items"]}


def create(kind, name, api="v1", labels={}, **fields):
    kubectl("create -f -", input=json.dumps({
        "apiVersion": api, "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}))


def patch(target, **fields):
    kubectl(f"patch {target} --type=merge --patch-file=/dev/stdin", input=json.dumps(fields))


def report(state, *pods, seconds_ago=86_400):
    """Gives pods the status that they have when they are `ready`, `idle` after a leave, or on a `dead` machine."""
    since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - seconds_ago))
    condition = {"type": "Ready", "status": str(state == "ready"), "lastTransitionTime": since}
    container = {"name": "syncline", "ready": state != "idle", "state": {"running": {}}}
    for pod in pods:
        eventually(f"{pod} exists", lambda: pod in listed("pods"))
        patch(f"pod {pod} --subresource=status",
              status={"phase": "Running", "conditions": [condition], "containerStatuses": [container]})


def start(command):
    with open("log", "ab") as log:
        spawn(*confined("config"), *command.split(), stdout=log, stderr=log)


def minor_version():
    return int(run("kube-apiserver", "--version").stdout.split(".")[1])


def start_control_plane():
    token = os.urandom(16).hex()
    pathlib.Path("tokens").write_text(f"{token},admin,admin,system:masters\n")
    run("openssl", "genrsa", "-out", "key")
    start("etcd --unsafe-no-fsync")
    gates = "--feature-gates=PodTopologyLabelsAdmission=true" * (minor_version() == 34)
    start(f"""kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.77.0.1 --cert-dir=.
        --token-auth-file=tokens --service-cluster-ip-range=10.78.0.0/24 --service-account-issuer=test
        --service-account-key-file=key --service-account-signing-key-file=key {gates}""")
    kubectl("config set-cluster own --server=https://10.77.0.1:6443 --certificate-authority=apiserver.crt")
    kubectl(f"config set-credentials own --token={token}")
    kubectl("config set-context own --cluster=own --user=own")
    kubectl("config use-context own")
    eventually("the API server is ready", lambda: kubectl("get --raw /readyz", status=None) == "ok", within=180)
    start("""kube-controller-manager --kubeconfig=config --leader-elect=false --secure-port=0
        --controllers=statefulset,serviceaccount,disruption,garbagecollector,persistentvolume-binder""")
