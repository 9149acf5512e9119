# SPDX-License-Identifier: Apache-2.0
"""Runs rendered pods as real processes, each with its own address, user, volumes and read-only root.

This stands in for the kubelet and the cluster's DNS. It needs root. Each release has a network namespace of its own,
so its names and addresses meet no others, and its links and mounts end with its processes.
"""

import base64
import itertools
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

from harness import DEADLINE, eventually, find, program, run, same, spawn

# A bridge without a hardware address of its own takes the lowest of its ports, so it changes as pods come and go.
# A pod that is answering just then sends to the old one for up to a minute.
BRIDGE = "link set lo up\nlink add pods address 02:00:0a:4d:00:01 up type bridge\naddress add 10.77.0.1/24 dev pods\n"


class Pod:
    def __init__(self, release, name, template):
        self.release, self.name, self.labels = release, name, template["metadata"]["labels"]
        self.spec = template["spec"]
        (self.container,) = self.spec["containers"]
        self.root, self.process = pathlib.Path(tempfile.mkdtemp(dir=release.folder)), None
        self.root.chmod(0o755)
        self.variables = {"PATH": "/opt:/usr/sbin:/usr/bin"}
        for entry in self.container.get("env", []):
            value = entry.get("value") or {"metadata.name": name}[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            expand = lambda match: self.variables[match[1]] if match[1] else "$"
            self.variables[entry["name"]] = re.sub(r"\$\$|\$\((\w+)\)", expand, value)
        self._make_sandbox(next(release.numbers))

    def _make_sandbox(self, number):
        self.address = f"10.77.0.{number}"
        mounts = [(path, path) for path in ("/usr", "/lib", "/lib64", "/dev", "/proc") if os.path.exists(path)]
        mounts += [(program(), "/opt/syncline"), (self.release.folder / "hosts", "/etc/hosts")]
        mounts += [(self._volume(each["name"]), each["mountPath"]) for each in self.container.get("volumeMounts", [])]
        steps = [["mount", "--bind", "--read-only", self.root, self.root]]
        for source, path in mounts:
            target = self.root / path[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            target.mkdir() if os.path.isdir(source) else target.touch()
            steps.append(["mount", "--bind", os.path.abspath(source), target])
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (self.root / "etc/host.conf").write_text("multi on\n")
        script = "; ".join(shlex.join(map(str, step)) for step in steps) + f"""
            ip link add eth0 type veth peer name pod{number} netns {self.release.network.pid}
            ip address add {self.address}/24 dev eth0; ip link set eth0 up; ip link set lo up"""
        # The mounts exist only in this namespace, so removing the release's folder cannot reach through them.
        self.sandbox = self.release.hold("--net", "--mount", script=script)
        self.release.run(find("ip"), "link", "set", f"pod{number}", "master", "pods", "up")

    def _volume(self, name):
        folder = self.release.folder / f"{name}-{self.name}"
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        volume = next((each for each in self.spec["volumes"] if each["name"] == name), None)
        is_own = any(claim["metadata"]["name"] == name for claim in self.release.set["volumeClaimTemplates"])
        if is_own or "persistentVolumeClaim" in volume:
            folder.chmod(0o2775)
            return folder
        folder.chmod(0o2755)
        if source := volume.get("secret"):
            files = self.release.secret(source["secretName"])
        else:
            source = volume["configMap"]
            files = self.release.objects["ConfigMap", source["name"]]["data"]
        for item in source.get("items", [{"key": key, "path": key} for key in files]):
            (folder / item["path"]).write_text(files[item["key"]])
            (folder / item["path"]).chmod(source.get("defaultMode", 0o644))
        return folder

    def command(self, *words):
        context = self.spec["securityContext"]
        return ["nsenter", "--target", str(self.sandbox.pid), "--net", "--mount", "env", "-i",
                *(f"{name}={value}" for name, value in self.variables.items()),
                "chroot", "--userspec={runAsUser}:{runAsGroup}".format(**context), f"--groups={context['fsGroup']}",
                str(self.root), *words]

    def exec(self, *words):
        return run(*self.command(*words)).stdout.strip()

    def start(self):
        # The change of user has cleared the signal with which a process follows its parent.
        self.process = spawn(*self.command("setpriv", "--pdeathsig", "KILL", *self.container["command"]))
        self.release.processes.append(self.process)

    def pre_stop(self):
        """Starts the hook whose end the kubelet awaits before it stops the node."""
        command = self.container["lifecycle"]["preStop"]["exec"]["command"]
        self.release.processes.append(spawn(*self.command(*command)))
        return self.release.processes[-1]

    def port(self, name):
        return next(port["containerPort"] for port in self.container["ports"] if port["name"] == name)

    def passes(self, probe):
        assert self.process.poll() is None, f"{self.name} ended with {self.process.returncode}"
        if get := self.container.get(probe, {}).get("httpGet"):
            url = f"{get['scheme']}://{self.address}:{self.port(get['port'])}{get['path']}"
            return self.release.run("curl", "--fail", "--insecure", "--noproxy", "*", url, status=None).returncode == 0
        return True

    def delete(self):
        for process in (self.process, self.sandbox):
            process.terminate()
            process.wait(DEADLINE)
        return self.process.returncode


class Release:
    """Its Secrets and disks stay when other objects are applied."""

    def __enter__(self):
        self.folder, self.objects, self.pods = pathlib.Path(tempfile.mkdtemp(prefix="syncline-")), {}, {}
        self.numbers, self.processes = itertools.count(2), []
        self.network = self.hold("--net", script=":")
        self.run(find("ip"), "-batch", "-", input=BRIDGE)
        self.update_names()
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.kill()
            process.wait()
        shutil.rmtree(self.folder)

    def hold(self, *namespaces, script):
        """Runs the script in new namespaces, and returns the process that keeps them."""
        process = spawn("unshare", *namespaces, "sh", "-ec", f"{script}\necho done; exec sleep infinity",
                        env={"PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin"}, stdout=subprocess.PIPE)
        self.processes.append(process)
        with process.stdout:
            same(process.stdout.readline(), b"done\n")
        return process

    def run(self, *words, **options):
        """Runs a command outside of the pods, in the network from which they can be reached."""
        return run("nsenter", "--target", self.network.pid, "--net", *words, **options)

    def apply(self, objects):
        self.objects = objects | {key: each for key, each in self.objects.items() if key[0] == "Secret"}
        self.set = objects["StatefulSet", "syncline"]["spec"]

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.objects["Secret", name]["data"].items()}

    def add_secret(self, name, files):
        self.objects["Secret", name] = {"data": {key: base64.b64encode(text.encode()) for key, text in files.items()}}

    def reconcile(self):
        """Starts the pods that are missing, at addresses that were never used, and waits until all are ready.

        A pod's name resolves only after its node has begun to look for the others.
        """
        for index in sorted(set(range(self.set["replicas"])) - set(self.pods)):
            self.pods[index] = Pod(self, f"syncline-{index}", self.set["template"])
            self.pods[index].start()
            if self.set.get("podManagementPolicy") != "Parallel":
                eventually("the pod is ready", self.update_names)
        eventually("all pods are alive", lambda: all(pod.passes("livenessProbe") for pod in self.pods.values()))
        eventually("all pods are ready", self.update_names)

    def update_names(self):
        """Publishes the Services' names, and returns whether all pods are ready."""
        ready = [pod for pod in self.pods.values() if pod.passes("readinessProbe")]
        lines = ["127.0.0.1 localhost"]
        for service in (each for each in self.objects.values() if each.get("kind") == "Service"):
            spec, host = service["spec"], "{name}.{namespace}.svc.cluster.local".format(**service["metadata"])
            names_pods = spec.get("clusterIP") == "None" and service["metadata"]["name"] == self.set["serviceName"]
            for pod in self.pods.values() if spec.get("publishNotReadyAddresses") else ready:
                assert spec["selector"].items() <= pod.labels.items(), f"{host} does not select {pod.name}"
                assert all(pod.port(port["targetPort"]) == port["port"] for port in spec["ports"])
                lines += [f"{pod.address} {host}"] + [f"{pod.address} {pod.name}.{host}"] * names_pods
        (self.folder / "hosts").write_text("\n".join(lines) + "\n")
        return len(ready) == len(self.pods)

    def delete(self, *indices, disks=False):
        statuses = [self.pods.pop(index).delete() for index in indices]
        for index in indices if disks else []:
            shutil.rmtree(self.folder / f"data-syncline-{index}")
        return statuses
