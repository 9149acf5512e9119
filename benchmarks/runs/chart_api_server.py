# SPDX-License-Identifier: Apache-2.0
"""Installs, upgrades and rolls back the chart on a Kubernetes control plane of its own, which runs no pods.

An argument names a folder with other versions of helm or of Kubernetes' programs.
"""

import base64
import json
import os
import pathlib
import sys
import tempfile

from harness import ROOT, eventually, find, run, same
from support.chart import EVERYTHING
from support.control_plane import (
    create, helm, kubectl, listed, minor_version, on_release, patch, report, start, start_control_plane)
from support.pods import BRIDGE

# This commit has the last chart whose number of nodes was fixed.
FIXED_MEMBERS = "532d65c"
RELEASED = "551dac1"
DEBUG = {"settings": {"log-level": "debug"}}
ZONE = "topology.kubernetes.io/zone"


def isolate():
    """Runs the script again in namespaces of its own, whose links and processes all end with it."""
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", *sys.orig_argv])
    run(find("ip"), "-batch", "-", input=BRIDGE)


def secrets(name, kinds=("tls", "admin")):
    return [listed("secrets")[f"{name}-{kind}"]["data"] for kind in kinds]


def pods(name):
    """Returns the ids of a release's pods, in their order. A pod that was replaced has another id."""
    return [pod["metadata"]["uid"] for pod in listed(f"pods -l app.kubernetes.io/instance={name}").values()]


def install(name, count=3, **options):
    helm("install", name, **options)
    report("ready", *(f"{name}-{number}" for number in range(count)))


def refused(reason, name, values):
    before = listed("statefulsets")[name]["spec"]
    assert reason in (said := helm("upgrade", name, values=values, status=1).stderr), said
    same(listed("statefulsets")[name]["spec"], before)


def replaced(name, number, before):
    eventually(f"pod {number} is replaced", lambda: len(now := pods(name)) == 3 and now[number] != before[number])


def has_status(name, **fields):
    """The controller writes the status after it has acted on what the status shows."""
    eventually(f"{name} has {fields}", lambda: fields.items() <= listed("statefulsets")[name]["status"].items())


def earlier_chart(commit):
    run("git", "-C", ROOT, "archive", f"--prefix={commit}/", "--output", os.path.abspath("chart.tar"), commit,
        "deploy/kubernetes")
    run("tar", "-xf", "chart.tar")
    return f"./{commit}/deploy/kubernetes"


def check_installation(name):
    install(name)
    same(list(listed("pvc")), [f"data-{name}-{number}" for number in range(3)])
    eventually("the budget counts the nodes", lambda: listed("pdb")[name]["status"]["desiredHealthy"] == 2)
    test = helm("template", name, "--show-only=templates/test.yaml", f"--kube-version=1.{minor_version()}.0")
    kubectl("create --dry-run=server -f -", input=test.stdout)
    refused("new installation", name, {"maintenance": True})
    made = secrets(name)
    on_release(f"uninstall {name} --wait --cascade foreground")
    helm("install", name, values={"maintenance": True})
    same(secrets(name), made)

    kubectl("create priorityclass high --value=1000")
    helm("install", "the.longest-name".ljust(53, "e"), values=EVERYTHING)
    eventually("the second release has its pods", lambda: sum(pod.startswith("the-") for pod in listed("pods")) == 5)


def check_scaling(name):
    install(name)
    helm("upgrade", name, values={"nodes": 5})
    report("ready", f"{name}-3", f"{name}-4")
    before = pods(name)
    assert f"{name}-3-must-leave-first" in on_release(f"rollback {name}", status=1).stderr
    same(listed("statefulsets")[name]["spec"]["replicas"], 5)
    kubectl(f"delete secret -l owner=helm,name={name},status=pending-rollback")
    helm("upgrade", name, values={"nodes": 5})
    same(pods(name), before)

    report("idle", f"{name}-3")
    refused(f"cluster leave {name}-4", name, {"skipChecks": True})
    report("dead", f"{name}-4")
    refused(f"{name}-4 may not have left", name, {})
    report("idle", f"{name}-4", f"{name}-0")
    refused(f"because {name}-0 is down", name, {})
    report("ready", f"{name}-0")
    helm("upgrade", name)
    eventually("three pods are left", lambda: pods(name) == before[:3])
    on_release(f"rollback {name} 1")

    # These pods never start, so they have nothing to leave.
    helm("upgrade", name, values={"nodes": 5})
    helm("upgrade", name, values={"skipChecks": True})
    refused(f"does not name {name}-32", name, {"nodes": 33})


def check_a_pod_that_is_down(name):
    install(name)
    report("dead", f"{name}-0")
    refused(f"while {name}-0 is not ready", name, DEBUG)
    before = pods(name)
    helm("upgrade", name, values={"rebuild": f"{name}-0"})
    has_status(name, observedGeneration=1, readyReplicas=2)
    same(pods(name), before)
    helm("upgrade", name, values=DEBUG | {"skipChecks": True})
    replaced(name, 2, before)


def check_a_wrong_setting(name):
    def state():
        return pods(name)[:2], listed("configmaps")[f"{name}-nodes"]["data"]

    install(name)
    untouched = state()
    wrong = {"settings": {"log-level": "loud"}}
    for change in (lambda: helm("upgrade", name, values=wrong), lambda: helm("upgrade", name, values=DEBUG),
                   lambda: on_release(f"rollback {name} 1")):
        before = pods(name)
        change()
        replaced(name, 2, before)
        same(state(), untouched)


def check_the_pause_between_pods(name):
    if minor_version() < 34:
        return print("This controller makes no pause, so only the pods' hook does.")
    install(name, values={"minReadySeconds": 3_600})
    before = pods(name)
    helm("upgrade", name, values=DEBUG | {"minReadySeconds": 3_600})
    replaced(name, 2, before)
    report("ready", f"{name}-2", seconds_ago=0)
    has_status(name, observedGeneration=2, updatedReplicas=1, readyReplicas=3)
    same(pods(name)[:2], before[:2])
    report("ready", f"{name}-2")
    replaced(name, 1, before)


def check_secrets(name):
    install(name)
    certificate, key = secrets(name, ("tls", "sqs"))
    kubectl(f"delete secret {name}-tls")
    patch(f"secret {name}-admin", stringData={"token": "7" * 48})
    helm("upgrade", name, values={"tls": {"extraNames": ["shop.example"]}})
    renewed, admin = fresh = secrets(name)
    same((renewed["ca.crt"], base64.b64decode(admin["token"])), (certificate["ca.crt"], b"7" * 48))
    pathlib.Path("ca.pem").write_bytes(base64.b64decode(certificate["ca.crt"]))
    run("openssl", "verify", "-CAfile", "ca.pem", "-verify_hostname", "shop.example",
        input=base64.b64decode(renewed["tls.crt"]).decode())
    on_release(f"rollback {name} 1")
    same(secrets(name, ("tls", "admin", "sqs")), [*fresh, key])


def add_disks(name, count):
    create("StorageClass", name, "storage.k8s.io/v1", provisioner="example.com/none", allowVolumeExpansion=True)
    for number in range(count):
        create("PersistentVolume", f"{name}-{number}", spec={
            "storageClassName": name, "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
            "csi": {"driver": "none.example.com", "volumeHandle": f"{name}-{number}"}})
    return {"persistence": {"storageClass": name}}


def check_growing_the_disks(name):
    def disks():
        return listed(f"pvc -l app.kubernetes.io/instance={name}").values()

    install(name, values=add_disks(name, 3))
    eventually("the disks are bound", lambda: all(disk["status"]["phase"] == "Bound" for disk in disks()))
    before, larger = pods(name), {"persistence": {"storageClass": name, "size": "20Gi"}}
    refused("--cascade=orphan", name, larger)
    patch(f"pvc data-{name}-0 data-{name}-1 data-{name}-2", spec={"resources": {"requests": {"storage": "20Gi"}}})
    kubectl(f"delete statefulset {name} --cascade=orphan")
    helm("upgrade", name, values=larger | {"nodes": 4})
    has_status(name, replicas=4, updatedReplicas=4)
    same(pods(name)[:3], before)
    same([disk["spec"]["resources"]["requests"]["storage"] for disk in disks()], ["20Gi"] * 4)


def check_the_released_chart(name):
    install(name, chart=earlier_chart(RELEASED))
    patch(f"secret {name}-admin", stringData={"token": "7" * 48})
    kubectl(f"annotate secret {name}-admin helm.sh/resource-policy-")
    refused(f"kubectl annotate secret {name}-admin", name, DEBUG)
    kubectl(f"annotate secret {name}-admin helm.sh/resource-policy=keep")
    before, made, files = pods(name), secrets(name), listed("configmaps")[name]["data"]
    notes = helm("upgrade", name, "--reuse-values", values=DEBUG).stdout
    made += secrets(name, ("sqs",))
    kubectl(next(line for line in notes.splitlines() if "delete secret" in line).split("shop ", 1)[1])
    assert "no 1 version" in on_release(f"rollback {name} 1", status=1).stderr
    for number in (2, 1, 0):
        replaced(name, number, before)
        same((pods(name)[:number], listed("configmaps")[name]["data"]), (before[:number], files))
        report("ready", f"{name}-{number}")
    helm("upgrade", name, values=DEBUG)
    assert name not in listed("configmaps")
    same(secrets(name, ("tls", "admin", "sqs")), made)


def check_fixed_members(name):
    """Its nodes must keep their list, because their image may be an earlier one too."""
    def peers(suffix):
        return [json.loads(text).get("peers") for text in listed("configmaps")[name + suffix]["data"].values()]

    install(name, chart=earlier_chart(FIXED_MEMBERS))
    lists = peers("")
    assert all(lists)
    helm("upgrade", name)
    refused(f"does not name {name}-3", name, {"nodes": 4})
    for _ in range(2):
        helm("upgrade", name, values={"nodes": 4, "tls": {"existingSecret": f"{name}-tls"}})
        same(peers("-nodes"), [*lists, None])


def check_zones(name):
    """This comes last, because a pod that has a machine waits for its kubelet when it is deleted."""
    def placed():
        found = listed(f"pods -l app.kubernetes.io/instance={name}").values()
        return len(found) == 6 and all("nodeName" in pod["spec"] for pod in found) and found

    for number, zone in enumerate("aaaaaabbcc"):
        create("Node", f"{zone}{number}", labels={"kubernetes.io/hostname": f"{zone}{number}", ZONE: zone},
               status={"capacity": {"cpu": "8", "memory": "16Gi", "pods": "10"}})
        patch(f"node {zone}{number}", spec={"taints": None})
    start("kube-scheduler --kubeconfig=config --leader-elect=false --secure-port=0")
    helm("install", name, values=add_disks(name, 6) | {"nodes": 6, "zoneLabel": ZONE})
    machines = {pod["spec"]["nodeName"]: pod["metadata"]["labels"] for pod in eventually("pods are placed", placed)}
    same(sorted(machine[0] for machine in machines), list("aabbcc"))
    if minor_version() >= 34:
        same([labels.get(ZONE) for labels in machines.values()], [machine[0] for machine in machines])


def main():
    isolate()
    programs = [*map(os.path.abspath, sys.argv[1:]), f"{ROOT}/.build-tools/kubernetes/bin", os.environ["PATH"]]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        os.chdir(folder)
        os.environ.update(HOME=folder, NO_PROXY="*", PATH=os.pathsep.join(programs))
        try:
            start_control_plane()
            kubectl("create namespace shop")
            kubectl("label namespace shop pod-security.kubernetes.io/enforce=restricted")
            for check in (check_installation, check_scaling, check_a_pod_that_is_down, check_a_wrong_setting,
                          check_the_pause_between_pods, check_secrets, check_growing_the_disks,
                          check_the_released_chart, check_fixed_members, check_zones):
                print("──", check.__name__.replace("_", " "), flush=True)
                check(check.__name__.replace("check", "syncline").replace("_", "-"))
        except AssertionError:
            print(*pathlib.Path("log").read_text().splitlines()[-20:], sep="\n")
            raise
        print(f"All checks pass on Kubernetes 1.{minor_version()} with Helm {on_release('version --short').stdout}")


if __name__ == "__main__":
    main()
