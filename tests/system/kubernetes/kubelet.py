"""A stand-in for the scheduler, the kubelet, and the DNS of Kubernetes.

Each pod is a process with a loopback address of its own, which changes with every new pod. A volume
is a directory, whose path replaces the mount path in the command, the environment, and ConfigMaps.
Only the readiness probe runs. The name of a Service leads to one of its ready pods.
"""

import base64
import http.client
import itertools
import os
import pathlib
import re
import ssl
import subprocess
import threading
import time

from harness import namespaces, process, support

CLONE_NEWNS = 0x20000
DOMAIN = "default.svc.cluster.local"
HOSTS_BYTES = 4096
RESTART_SECONDS = 2


def isolate(hosts):
    """Gives this process a network of its own, and `hosts` as /etc/hosts. False: not allowed."""
    if os.geteuid() != 0 or not namespaces.enter_own_network():
        return False
    if namespaces.LIBC.unshare(CLONE_NEWNS) != 0:
        return False
    pathlib.Path(hosts).write_text("127.0.0.1 localhost\n", encoding="ascii")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)
    return True


class Pod:
    def __init__(self, manifest, address):
        self.manifest = manifest
        self.name = manifest["metadata"]["name"]
        self.container, = manifest["spec"]["containers"]
        self.address = address
        self.process = None
        self.started = 0.0
        self.restarts = -1
        self.is_ready = False
        self.is_ending = False
        self.reported = None

    def is_running(self):
        return self.process is not None and self.process.process.poll() is None

    def field(self, path):
        label = re.fullmatch(r"metadata\.labels\['(.*)'\]", path)
        if label:
            return self.manifest["metadata"]["labels"][label[1]]
        return {"metadata.name": self.name, "status.podIP": self.address}[path]

    def probe(self):
        if "readinessProbe" not in self.container:
            return True
        get = self.container["readinessProbe"]["httpGet"]
        if get["scheme"] == "HTTPS":  # a kubelet does not verify certificates
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(self.address, get["port"], timeout=5,
                                                     context=context)
        else:
            connection = http.client.HTTPConnection(self.address, get["port"], timeout=5)
        try:
            connection.request("GET", get["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()


class Kubelet:
    """Runs the pods of `plane` on a thread, until the test ends."""

    def __init__(self, test, plane, hosts):
        self.plane, self.hosts = plane, hosts
        self.root = pathlib.Path(test.root, "pods")
        self.root.mkdir()
        self.pods = {}  # by uid
        self.addresses = (f"127.1.{n // 250}.{n % 250 + 1}" for n in itertools.count())
        self.objects = {}
        stop = threading.Event()
        thread = threading.Thread(target=self.run, args=(stop,))
        thread.start()
        test.addCleanup(thread.join)
        test.addCleanup(stop.set)

    def run(self, stop):
        try:
            while not stop.wait(0.5):
                self.step()
        finally:
            for pod in self.pods.values():
                if pod.process:
                    pod.process.kill()

    def of(self, component):
        """The pods with this label that are not being deleted."""
        return [pod for pod in list(self.pods.values()) if not pod.is_ending
                and pod.manifest["metadata"]["labels"]["app.kubernetes.io/component"] == component]

    def logs(self):
        return "".join(f"\n== {path.name}\n{path.read_text(errors='replace')[-1200:]}"
                       for path in sorted(self.root.glob("*.log")))

    def claim_directory(self, name):
        return self.root / self.objects["persistentvolumeclaims", name]["metadata"]["uid"]

    def step(self):
        manifests = self.plane.items("pods")
        self.objects = {(kind, one["metadata"]["name"]): one
                        for kind in ("secrets", "configmaps", "persistentvolumeclaims", "services")
                        for one in self.plane.items(kind + "?labelSelector=owner!=helm")}
        for manifest in manifests:
            uid = manifest["metadata"]["uid"]
            if uid not in self.pods:
                self.pods[uid] = Pod(manifest, next(self.addresses))
                self.plane.call("POST", f"pods/{self.pods[uid].name}/binding",
                                {"metadata": {"name": self.pods[uid].name},
                                 "target": {"kind": "Node", "name": "machine"}})
            pod = self.pods[uid]
            if "deletionTimestamp" in manifest["metadata"]:
                self.end(pod, uid)
            else:
                self.keep(pod)
        for uid in self.pods.keys() - {manifest["metadata"]["uid"] for manifest in manifests}:
            self.pods.pop(uid)
        self.publish_names()

    def end(self, pod, uid):
        if not pod.is_ending and pod.is_running():
            pod.process.process.terminate()
        pod.is_ending, pod.is_ready = True, False
        if not pod.is_running():
            self.report(pod, "Succeeded")
            self.plane.call("DELETE", f"pods/{pod.name}",
                            {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def keep(self, pod):
        has_succeeded = pod.process and pod.process.process.poll() == 0
        if has_succeeded and pod.manifest["spec"]["restartPolicy"] != "Always":
            pod.is_ready = False
            self.report(pod, "Succeeded")
            return
        try:
            there = self.mount(pod)
        except KeyError:  # a Secret or a claim does not exist yet
            return
        if not pod.is_running() and time.monotonic() > pod.started + RESTART_SECONDS:
            self.start(pod, there)
        pod.is_ready = pod.is_running() and pod.probe()
        self.report(pod, "Running")

    def report(self, pod, phase):
        if pod.reported == (phase, pod.is_ready):
            return
        pod.reported = (phase, pod.is_ready)
        ready = {"type": "Ready", "status": str(pod.is_ready),
                 "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        self.plane.call("PATCH", f"pods/{pod.name}/status",
                        {"status": {"phase": phase, "conditions": [ready]}})

    def mount(self, pod):
        """Brings the pod's files up to date. Returns a function that rewrites mount paths."""
        volumes = {volume["name"]: volume for volume in pod.manifest["spec"]["volumes"]}
        paths = {}
        for mount in pod.container["volumeMounts"]:
            claim = volumes[mount["name"]].get("persistentVolumeClaim")
            paths[mount["mountPath"]] = (self.claim_directory(claim["claimName"]) if claim
                                         else self.root / pod.address / mount["name"])

        def there(text):
            return re.sub("|".join(paths), lambda found: str(paths[found[0]]), text)

        for mount in pod.container["volumeMounts"]:
            directory, volume = paths[mount["mountPath"]], volumes[mount["name"]]
            directory.mkdir(parents=True, exist_ok=True)
            for source in volume.get("projected", {"sources": [volume]})["sources"]:
                for name, content in self.files_of(source, there).items():
                    path = directory / name
                    if not path.exists() or path.read_bytes() != content:
                        path.write_bytes(content)
                        path.chmod(0o440)
        return there

    def files_of(self, source, there):
        if "configMap" in source:
            data = self.objects["configmaps", source["configMap"]["name"]]["data"]
            return {name: there(text).encode() for name, text in data.items()}
        if "secret" not in source:
            return {}
        secret = source["secret"]
        data = self.objects["secrets", secret.get("secretName") or secret["name"]]["data"]
        items = secret.get("items") or [{"key": key, "path": key} for key in data]
        return {item["path"]: base64.b64decode(data[item["key"]]) for item in items}

    def start(self, pod, there):
        variables = {one["name"]: there(one["value"]) if "value" in one
                     else pod.field(one["valueFrom"]["fieldRef"]["fieldPath"])
                     for one in pod.container["env"]}
        command = [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], there(word))
                   for word in pod.container["command"]]
        variables.update(HOME=str(self.root), PATH=support.BINARIES + ":" + os.environ["PATH"])
        pod.process = process.Process(command, self.root / f"{pod.name}.log",
                                      environment=variables)
        pod.started = time.monotonic()
        pod.restarts += 1

    def publish_names(self):
        lines = ["127.0.0.1 localhost"]
        for (kind, name), service in self.objects.items():
            if kind != "services" or "selector" not in service["spec"]:
                continue
            pods = [pod for pod in self.pods.values() if service["spec"]["selector"].items()
                    <= pod.manifest["metadata"]["labels"].items()]
            if service["spec"].get("publishNotReadyAddresses"):
                lines += [f"{pod.address} {pod.name}.{name}.{DOMAIN}" for pod in pods]
            else:
                lines += [f"{pod.address} {name}.{DOMAIN}" for pod in pods if pod.is_ready][:1]
        with open(self.hosts, "r+b", buffering=0) as file:  # readers must never see it empty
            file.write("\n".join([*lines, ""]).encode().ljust(HOSTS_BYTES, b"\n"))
