"""The Helm chart under load, with a ledger of the acknowledged events."""

import base64
import collections
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time

import control_plane
import kubelet
from harness import programs, support

CHART = os.path.join(support.REPOSITORY, "cluster-config", "helm")
SERVICE = f"c.{kubelet.DOMAIN}"
VALUES = {"image": "carillon", "certManager": False, "nodes": 5, "zones": ["b", "a", "c"],
          "drainSeconds": 2, "minReadySeconds": 3,
          "config": support.SMALL_SEGMENTS + "partitions = 16\nmax_moving = 16\n",
          "collectors": {"replicas": 1}, "backup": {"destination": "/backup/c", "claim": "backup"}}
WAIT_SECONDS = 240


class ChartTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        signal.alarm(0)  # the file has a time limit
        if not os.path.exists(os.path.join(control_plane.PROGRAMS, "helm")):
            self.skipTest("Kubernetes is not installed")
        hosts = os.path.join(self.root, "hosts")
        if not kubelet.isolate(hosts):
            self.skipTest("namespaces need root")
        self.addCleanup(subprocess.run, ["umount", "/etc/hosts"], check=True)
        self.plane = control_plane.ControlPlane(self)
        self.kubelet = kubelet.Kubelet(self, self.plane, hosts)
        self.values = dict(VALUES)
        self.certs = pathlib.Path(self.root, "certs")
        self.acknowledged, self.failures, self.requests = [], [], 0

    def issue(self, kind, name, *options):
        """Stores a new certificate in the layout of cert-manager."""
        programs.cli_output("certs", kind, name, "--dir", self.certs, "--again", *options)
        directory = self.certs / (name if kind == "node" else f"user-{name}")
        files = {"ca.crt": "ca.crt", "tls.crt": f"{kind}.crt", "tls.key": f"{kind}.key"}
        secret = {"metadata": {"name": f"c-{name}-tls"}, "data": {
            key: base64.b64encode((directory / file).read_bytes()).decode()
            for key, file in files.items()}}
        if self.plane.call("POST", "secrets", secret)[0] == 409:
            self.plane.call("PUT", f"secrets/c-{name}-tls", secret)

    def issue_for_nodes(self):
        self.issue("node", "node", "--host", f"*.c-nodes.{kubelet.DOMAIN}", "--host", SERVICE)

    def deploy(self, **changes):
        self.values.update(changes)
        values = control_plane.write_json(os.path.join(self.root, "values.json"), self.values)
        done = self.plane.helm("upgrade", "--install", "c", CHART, "--values", values, "--wait",
                               "--wait-for-jobs", f"--timeout={WAIT_SECONDS}s")
        self.assertEqual(done.returncode, 0, done.stderr + self.kubelet.logs())
        # Helm does not wait for a StatefulSet that is updated OnDelete.
        self.wait_until(lambda: [pod.is_ready for pod in self.kubelet.of("node")]
                        == [True] * self.values["nodes"], self.kubelet.logs, WAIT_SECONDS)
        self.await_well()
        print(f"deployed {changes}: {self.requests} requests, {len(self.failures)} failed")

    def cli(self, *words):
        return programs.run_cli("--certs", self.certs / "user-admin", *words,
                                endpoint=f"{SERVICE}:7480", environment={"HOME": self.root})

    def await_well(self):
        def status():
            done = self.cli("ring", "status")
            return (done.stdout + done.stderr).decode()

        self.wait_until(lambda: "all is well" in status(),
                        lambda: status() + self.kubelet.logs(), WAIT_SECONDS)
        members = json.loads(self.cli("ring", "members", "--format", "json").stdout)["members"]
        self.assertEqual([member["role"] for member in members], ["normal"] * self.values["nodes"])

    def connect(self, pod):
        connection = http.client.HTTPConnection(SERVICE)
        connection.sock = self.tls.wrap_socket(socket.create_connection((pod.address, 7481), 60),
                                               server_hostname=SERVICE)
        return connection

    def post(self, path, body):
        """Asks any ready node, as a Service does. None: the request has failed."""
        self.requests += 1
        try:
            ready = [pod for pod in self.kubelet.of("node") if pod.is_ready]
            connection = self.connect(self.random.choice(ready))
            connection.request("POST", path, json.dumps(body),
                               {"Content-Type": "application/json", "Connection": "close"})
            answer = connection.getresponse()
            text = answer.read()
            if answer.status == 200:
                return json.loads(text)
            self.failures.append(text)
        except (OSError, IndexError, http.client.HTTPException) as error:
            self.failures.append(repr(error))
        return None

    def load(self, stop):
        number = 0
        while not stop.wait(0.2):
            number += 1
            if self.post("/v1/events", {"type": "WEB", "n": number}) is not None:
                self.acknowledged.append(number)
            answer = self.post("/v1/query", {"sql": "SELECT count(n) FROM web WHERE time > '-1h'"})
            if answer and (answer["partial"] or answer["rows"][0][0] < len(self.acknowledged)):
                self.failures.append((answer, len(self.acknowledged)))

    def start_load(self):
        self.tls = ssl.create_default_context(cafile=self.certs / "ca.crt")
        self.tls.load_cert_chain(*(self.certs / "user-admin" / f"user.{end}"
                                   for end in ("crt", "key")))
        stop = threading.Event()
        thread = threading.Thread(target=self.load, args=(stop,))
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)

    def assert_ledger(self):
        acknowledged = set(self.acknowledged)
        second = int(time.time())
        self.wait_until(lambda: time.time() > second + 1, "the second has ended")
        lines = self.assert_done(self.cli("read", "--from", "-1h")).stdout
        stored = collections.Counter(json.loads(line)["n"] for line in lines.splitlines())
        self.assertTrue(acknowledged)
        self.assertEqual(acknowledged - stored.keys(), set())
        self.assertEqual(set(stored.values()), {1})

    def check_rolling_restarts(self):
        for restart in "123":
            before = set(self.kubelet.of("node"))
            for zone in sorted(VALUES["zones"]):
                self.deploy(podAnnotations={"restart": restart}, restartZone=zone)
            self.assertEqual(before & set(self.kubelet.of("node")), set())
        self.assertEqual(self.failures, [])

    def check_rotation(self):
        self.issue_for_nodes()
        new = ssl.PEM_cert_to_DER_cert((self.certs / "node" / "node.crt").read_text())

        def shows_new(pod):
            with self.connect(pod).sock as connection:
                return connection.getpeercert(binary_form=True) == new

        for pod in self.kubelet.of("node"):
            self.wait_until(lambda: shows_new(pod), pod.process.log)
            self.assertEqual(pod.restarts, 0)

    def check_resizing(self):
        first = set(self.kubelet.of("node"))
        self.deploy(nodes=8)
        left = {pod.name for pod in set(self.kubelet.of("node")) - first}
        self.deploy(nodes=5)
        self.wait_until(lambda: set(self.kubelet.of("node")) == first, self.kubelet.logs)
        for name in left:
            self.plane.call("DELETE", f"persistentvolumeclaims/data-{name}")
        self.wait_until(lambda: not any(("persistentvolumeclaims", f"data-{name}")
                                        in self.kubelet.objects for name in left), "no claims")
        self.deploy(nodes=8)

    def check_lost_volume(self):
        pod, = (pod for pod in self.kubelet.of("node") if pod.name == "c-node-a-0")
        directory = self.kubelet.claim_directory("data-c-node-a-0")
        pod.process.process.send_signal(signal.SIGSTOP)
        shutil.rmtree(directory)
        pod.process.kill()
        self.wait_until(lambda: "ring readmit node0-a" in pod.process.log(), self.kubelet.logs)
        self.assertFalse(pod.is_ready)
        self.wait_until(lambda: self.cli("ring", "readmit", "node0-a").returncode == 0, "readmit")
        self.wait_until(lambda: pod.is_ready, self.kubelet.logs)
        self.wait_until(lambda: self.cli("ring", "status").returncode == 0, self.kubelet.logs,
                        WAIT_SECONDS)

    def test_a_cluster_is_installed_restarted_resized_and_repaired(self):
        programs.cli_output("certs", "init", "--dir", self.certs)
        self.issue_for_nodes()
        for user in ("admin", "collector"):
            self.issue("user", user)
        self.plane.call("POST", "persistentvolumeclaims", {
            "metadata": {"name": "backup"},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1G"}}}})
        self.deploy()
        self.assertIn(b"collector", self.cli("user", "list").stdout)
        self.start_load()
        self.check_rotation()
        self.check_rolling_restarts()
        self.check_resizing()
        self.assert_ledger()
        self.check_lost_volume()
        self.assert_ledger()
        backup = self.kubelet.claim_directory("backup") / "c"
        self.assertTrue(any(backup.iterdir()), self.kubelet.logs())
        print(f"{self.requests} requests; failures: {self.failures}")

    def test_the_optional_parts_are_rendered(self):
        done = self.plane.helm("template", "c", CHART, "--set=image=x,prometheus.enabled=true",
                               "--set=collectors.replicas=1,collectors.tlsSecret=tls")
        self.assertEqual(done.returncode, 0, done.stderr)
        for text in ("node:carillon", "kind: PodMonitor", "alert: CarillonCriticalProblem"):
            self.assertIn(text, done.stdout)


if __name__ == "__main__":
    support.main()
