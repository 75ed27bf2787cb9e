"""A stand-in for the scheduler, the kubelet, and the DNS of Kubernetes.

Each pod is a process in a network namespace of its own, and every new pod has a new address. A
volume is a directory, whose path replaces the mount path in the command, the environment, and
ConfigMaps. Only the readiness probe runs. The name of a Service leads to one of its ready pods.
"""

import base64
import http.client
import os
import pathlib
import re
import socket
import ssl
import subprocess
import threading
import time

from harness import namespaces, process, support

CLONE_NEWNS = 0x20000
DOMAIN = "default.svc.cluster.local"
HOSTS_BYTES = 4096
MISSING_IMAGE = "missing"  # its pods stay pending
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
    def __init__(self, manifest, namespace):
        self.manifest = manifest
        self.name = manifest["metadata"]["name"]
        self.container, = manifest["spec"]["containers"]
        self.namespace, self.address = namespace, namespace.address
        self.variables = {}
        self.process = None
        self.pre_stop = None
        self.is_terminated = False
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
        return {"metadata.name": self.name}[path]

    def expand(self, text):
        return re.sub(r"\$\((\w+)\)", lambda found: self.variables[found[1]], text)

    def spawn(self, *command, **options):
        """Starts a further process in the pod, as `kubectl exec` does."""
        return process.spawn(*command, environment=self.variables, before=self.namespace.before,
                             **options)

    def probe(self):
        if "readinessProbe" not in self.container:
            return True
        if "tcpSocket" in self.container["readinessProbe"]:
            with socket.socket() as probe:
                port = self.container["readinessProbe"]["tcpSocket"]["port"]
                return probe.connect_ex((self.address, port)) == 0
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

    def __init__(self, test, plane, hosts, network):
        self.plane, self.hosts = plane, hosts
        self.root = pathlib.Path(test.root, "pods")
        self.root.mkdir()
        self.pods = {}  # by uid
        self.namespaces = (network.add(f"pod{n}", n) for n in range(1, namespaces.TEST_HOST))
        self.objects = {}
        self.down = set()  # pods whose processes are killed, and not started again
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
                    if pod.container["name"] == "postgresql":  # only its script stops the server
                        pod.process.process.terminate()
                        pod.process.process.wait()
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
                self.pods[uid] = Pod(manifest, next(self.namespaces))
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
        if not pod.is_ending and pod.is_running() and "lifecycle" in pod.container:
            pod.pre_stop = pod.spawn(*pod.container["lifecycle"]["preStop"]["exec"]["command"])
        pod.is_ending, pod.is_ready = True, False
        is_held = pod.pre_stop is not None and pod.pre_stop.poll() is None
        if pod.is_running() and not is_held and not pod.is_terminated:
            pod.is_terminated = True
            pod.process.process.terminate()
        if not pod.is_running():
            self.report(pod, "Succeeded")
            self.plane.call("DELETE", f"pods/{pod.name}",
                            {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def keep(self, pod):
        if pod.container["image"] == MISSING_IMAGE:
            return
        if pod in self.down:
            pod.process.kill()
            pod.is_ready = False
            self.report(pod, "Running")
            return
        code = pod.process.process.poll() if pod.process else None
        policy = pod.manifest["spec"]["restartPolicy"]
        if code is not None and (policy == "Never" or (policy == "OnFailure" and code == 0)):
            pod.is_ready = False
            self.report(pod, "Failed" if code else "Succeeded")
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
            data = self.data_of("configmaps", source["configMap"])
            return {name: there(text).encode() for name, text in data.items()}
        if "secret" not in source:
            return {}
        secret = source["secret"]
        data = self.data_of("secrets", secret)
        items = secret.get("items") or [{"key": key, "path": key} for key in data]
        return {item["path"]: base64.b64decode(data[item["key"]]) for item in items if data}

    def data_of(self, kind, source):
        key = (kind, source.get("secretName") or source["name"])
        if source.get("optional") and key not in self.objects:
            return {}
        return self.objects[key]["data"]

    def start(self, pod, there):
        pod.variables = {"HOME": str(self.root),
                         "PATH": support.BINARIES + ":" + os.environ["PATH"]}
        for one in pod.container.get("env", []):
            pod.variables[one["name"]] = (pod.expand(there(one["value"])) if "value" in one else
                                          pod.field(one["valueFrom"]["fieldRef"]["fieldPath"]))
        command = [pod.expand(there(word)) for word in pod.container["command"]]
        pod.process = process.Process(command, self.root / f"{pod.name}.log",
                                      environment=pod.variables, before=pod.namespace.before)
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
