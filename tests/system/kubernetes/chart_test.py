"""The Helm chart under load, with a ledger of the acknowledged events."""

import base64
import collections
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import tomllib

import control_plane
import kubelet
import yaml
from harness import collector, namespaces, programs, support

CHART = os.path.join(support.REPOSITORY, "cluster-config", "helm")
SERVICE = f"c.{kubelet.DOMAIN}"
POSTGRESQL = f"c-postgresql.{kubelet.DOMAIN}"
VALUES = {"image": "carillon", "certManager": False, "nodes": 5, "zones": ["b", "a", "c"],
          "drainSeconds": 3, "minReadySeconds": 3,
          "config": support.SMALL_SEGMENTS + "partitions = 16\nmax_moving = 16\n",
          "collectors": {"replicas": 1}, "backup": {"destination": "/backup/c", "claim": "backup"}}
WAIT_SECONDS = 240


class RenderingTest(support.NodeTest):
    def run_helm(self, *settings, command=("template",)):
        helm = os.path.join(control_plane.PROGRAMS, "helm")
        if not os.path.exists(helm):
            self.skipTest("Helm is not installed")
        settings = ("image=x", "prometheus.enabled=true", "collectors.replicas=1",
                    "collectors.tlsSecret=tls", "backup.destination=s3://b", *settings)
        return subprocess.run(
            [helm, *command, "c", CHART, "--namespace=logs", "--set=" + ",".join(settings)],
            capture_output=True, text=True, env={"HOME": self.root}, check=False)

    def render(self, *settings):
        """The objects of the chart with all optional parts, by kind and name."""
        done = self.assert_done(self.run_helm(*settings))
        return {(one["kind"], one["metadata"]["name"]): one
                for one in yaml.safe_load_all(done.stdout) if one}

    def test_values_reach_the_pods_and_the_services(self):
        objects = self.render("serviceAccountName=s3", "tolerations[0].operator=Exists",
                              "service.type=NodePort", "collectors.service.type=LoadBalancer")
        pods = {key: one["spec"]["template"]["spec"] for key, one in objects.items()
                if "template" in one.get("spec", {})}
        self.assertEqual(len(pods), 6)
        for (kind, name), pod in pods.items():
            self.assertEqual(pod["tolerations"], [{"operator": "Exists"}], name)
            self.assertEqual(pod.get("serviceAccountName"), None if kind == "Job" else "s3", name)
            self.assertIn("memory", pod["containers"][0]["resources"]["limits"], name)
        self.assertEqual(objects["Service", "c"]["spec"]["type"], "NodePort")
        self.assertEqual(objects["Service", "c-collector"]["spec"]["type"], "LoadBalancer")
        self.assertIn("localhost", objects["Certificate", "c-node"]["spec"]["dnsNames"])
        self.assertGreater(objects["StatefulSet", "c-node"]["spec"]["minReadySeconds"], 30)

    def test_certificates_have_the_short_names_of_their_services(self):
        objects = self.render("postgresql.enabled=true")
        for certificate, service in [("c-node", "c"), ("c-postgresql", "c-postgresql")]:
            self.assertIn(service, objects["Certificate", certificate]["spec"]["dnsNames"])

    def test_every_pod_has_the_node_selector(self):
        def selectors(*settings):
            objects = self.render("agent.enabled=true", "postgresql.enabled=true", "zones={1,2}",
                                  *settings)
            return {name: one["spec"]["template"]["spec"].get("nodeSelector")
                    for (_, name), one in objects.items() if "template" in one.get("spec", {})}

        own = {"c-node-1": {"topology.kubernetes.io/zone": "1"},
               "c-node-2": {"topology.kubernetes.io/zone": "2"},
               "c-agent": {"kubernetes.io/os": "linux"}}
        for name, selector in selectors().items():
            self.assertEqual(selector, own.get(name), name)
        for name, selector in selectors("nodeSelector.pool=7").items():
            self.assertEqual(selector, {"pool": "7", **own.get(name, {})}, name)
        self.assertEqual(selectors("nodeSelector.pool=7", "agent.nodeSelector.a=b")["c-agent"],
                         {"a": "b", **own["c-agent"]})

    def test_wrong_values_are_refused_and_unknown_ones_are_named(self):
        for settings in ("image={a}", "nodes=0", "nodes=many", "storage.size=10GB", "zones=a",
                         "service.type=nodeport", "agent.enabled=no", "zones={a,b},restartZone=c"):
            done = self.run_helm(settings)
            self.assertNotEqual(done.returncode, 0, settings)
            self.assertIn(re.findall(r"(\w+)[\w.]*=", settings)[-1], done.stderr)
        objects = self.render("zones={0,1}", "restartZone=0")
        self.assertEqual([objects["StatefulSet", f"c-node-{zone}"]["spec"]["updateStrategy"]["type"]
                          for zone in "01"], ["RollingUpdate", "OnDelete"])
        done = self.assert_done(self.run_helm("node=5", "agent.enable=true",
                                              command=("install", "--dry-run=client")))
        self.assertEqual(re.findall(r"WARNING: the chart has no value (\S+),", done.stdout),
                         ["node", "agent.enable"])

    def test_the_schema_has_every_value(self):
        chart = pathlib.Path(CHART)
        schema = json.loads((chart / "values.schema.json").read_text())["properties"]
        values = yaml.safe_load((chart / "values.yaml").read_text())
        self.assertEqual(schema.keys(), values.keys())
        for key, rule in schema.items():
            if "properties" in rule:
                self.assertEqual(rule["properties"].keys(), values[key].keys())

    def test_the_spool_of_the_agent_is_small_unless_its_configuration_sets_it(self):
        for settings, size in (((), 1024), (("agent.config=spool_mib = 64",), 64)):
            objects = self.render("agent.enabled=true", *settings)
            config = tomllib.loads(objects["ConfigMap", "c-agent"]["data"]["agent.toml"])
            self.assertEqual(config["spool_mib"], size)

    def test_the_agent_runs_with_its_rendered_configuration(self):
        self.assertNotIn(("DaemonSet", "c-agent"), self.render("agent=null"))
        objects = self.render("agent.enabled=true", "collectors.replicas=0")
        self.assertIn("user create collector", str(objects))
        pod = objects["DaemonSet", "c-agent"]["spec"]["template"]["spec"]
        self.assertEqual(pod["tolerations"], [{"operator": "Exists"}])
        (container,) = pod["containers"]
        config = objects["ConfigMap", "c-agent"]["data"]["agent.toml"]
        for mount in container["volumeMounts"]:
            config = config.replace(mount["mountPath"], f"{self.root}/{mount['name']}")
        root = pathlib.Path(self.root)
        (root / "agent.toml").write_text(re.sub("(?m)^certs = .*", "", config))
        (root / "logs/shop_cart_1/app").mkdir(parents=True)
        start = time.strftime("%Y-%m-%dT%H:%M:%SZ stdout F ", time.gmtime())
        (root / "logs/shop_cart_1/app/0.log").write_text(f'{start}up\n{start}{{"n":1}}\n')
        node = self.start()
        running = collector.Collector(
            f"{root}/spool", node.grpc, f"--config={root}/agent.toml",
            environment={container["env"][0]["name"]: "worker1"})
        self.addCleanup(running.kill)
        events = collector.await_events(node, 2, type_="container")
        self.assertEqual([(one["_pod"], one.get("host", one.get("_host"))) for one in events],
                         [("cart", "worker1")] * 2)

    def test_the_agent_mounts_the_target_of_linked_logs(self):
        path = "/var/lib/docker/containers"
        self.assertNotIn("container-logs", str(self.render("agent.enabled=true")))
        objects = self.render("agent.enabled=true", f"agent.containerLogs={path}")
        pod = objects["DaemonSet", "c-agent"]["spec"]["template"]["spec"]
        self.assertIn({"name": "container-logs", "hostPath": {"path": path}}, pod["volumes"])
        self.assertIn({"name": "container-logs", "mountPath": path, "readOnly": True},
                      pod["containers"][0]["volumeMounts"])

    def test_the_reused_values_of_0_4_0_suffice(self):
        added = ("serviceAccountName", "tolerations", "service", "jobs", "collectors.service",
                 "backup.resources", "nodeSelector", "postgresql.storage", "postgresql.service")
        objects = self.render(*(f"{key}=null" for key in added), "postgresql.enabled=true")
        self.assertEqual(objects["Service", "c"]["spec"]["type"], "ClusterIP")

    def test_rules_see_only_their_release(self):
        objects = self.render()
        for endpoint in objects["PodMonitor", "c"]["spec"]["podMetricsEndpoints"]:
            self.assertIn({"targetLabel": "helm_release", "replacement": "logs/c"},
                          endpoint["relabelings"])
        rules = [rule for group in objects["PrometheusRule", "c"]["spec"]["groups"]
                 for rule in group["rules"]]
        self.assertTrue(rules)
        for rule in rules:
            self.assertEqual(rule["labels"]["helm_release"], "logs/c")
            rest, count = re.subn(r'\w+{helm_release="logs/c"[^}]*}', "", rule["expr"])
            self.assertGreater(count, 0, rule)
            self.assertNotRegex(rest, r"{|carillon|process")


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
        network = self.enterContext(namespaces.Network())
        network.enter_test()
        self.plane = control_plane.ControlPlane(self)
        self.kubelet = kubelet.Kubelet(self, self.plane, hosts, network)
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

    def issue_all(self):
        programs.cli_output("certs", "init", "--dir", self.certs)
        self.issue_for_nodes()
        for user in ("admin", "collector"):
            self.issue("user", user)

    def upgrade(self, *options, **changes):
        self.values.update(changes)
        values = control_plane.write_json(os.path.join(self.root, "values.json"), self.values)
        return self.plane.helm("upgrade", "--install", "c", CHART, "--values", values,
                               f"--timeout={WAIT_SECONDS}s", *options)

    def deploy(self, *options, **changes):
        done = self.upgrade("--wait", "--wait-for-jobs", *options, **changes)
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
        self.assertEqual(self.failures, [])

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
        self.issue_all()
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

    def check_hooks_without_a_cluster(self):
        """Argo CD runs them before it has created anything."""
        rendered = self.plane.helm("template", "c", CHART, "--set=image=carillon").stdout
        hooks = [one for one in yaml.safe_load_all(rendered)
                 if "helm.sh/hook" in one["metadata"].get("annotations", {})]
        self.assertEqual(len(hooks), 2)
        for hook in hooks:
            status, answer = self.plane.call("POST", "jobs", hook, group="apis/batch/v1")
            self.assertEqual(status, 201, answer)
        self.wait_until(lambda: [job["status"].get("succeeded") for job in
                                 self.plane.items("jobs", "apis/batch/v1")] == [1, 1],
                        self.kubelet.logs, WAIT_SECONDS)

    def output_in(self, pod, *command):
        child = pod.spawn(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output = child.communicate(timeout=WAIT_SECONDS)[0]
        self.assertEqual(child.returncode, 0, output)
        return output

    def check_notes(self):
        notes = self.plane.helm("get", "notes", "c").stdout
        name, command = re.search(r"exec -i (\S+) -- (.*)", notes).groups()
        pod, = (pod for pod in self.kubelet.of("node") if pod.name == name)
        self.assertIn(b"all is well", self.output_in(pod, *command.split()))
        # A forwarded port leads to localhost in the pod.
        url = re.search(r"https://\S+", notes)[0]
        keys = self.plane.call("GET", "secrets/" + re.search(r"get secret (\S+)", notes)[1])[1]
        password = base64.b64decode(keys["data"]["admin-password"]).decode()
        for family in ("--ipv4", "--ipv6"):
            self.assertIn(b"<title>", self.output_in(
                pod, "curl", "--silent", "--show-error", "--fail", "--noproxy", "*", family,
                "--cacert", self.certs / "ca.crt", "--user", f"admin:{password}",
                "--header", "Accept: text/html", url))

    def issue_for_postgresql(self):
        """As root, its server runs under another account, which must reach its volume."""
        for directory in (self.root, os.path.dirname(self.root)):
            os.chmod(directory, 0o711)
        self.issue("node", "postgresql", "--host", POSTGRESQL)

    def check_postgresql(self):
        keys = self.plane.call("GET", "secrets/c-keys")[1]["data"]
        done = self.assert_done(subprocess.run(
            ["psql", f"host={POSTGRESQL} port=5433 user=admin sslmode=verify-full "
             f"sslrootcert={self.certs}/ca.crt", "-qAtXc", "SELECT count(*) FROM events"],
            env={**os.environ, "PGPASSWORD": base64.b64decode(keys["admin-password"])},
            capture_output=True, check=False))
        self.assertEqual(done.stdout, b"0\n")

    def check_collector_drains(self):
        pod, = self.kubelet.of("collector")
        self.plane.call("DELETE", f"pods/{pod.name}")
        self.wait_until(lambda: pod.is_ending, self.kubelet.logs)
        self.assertIsNotNone(pod.pre_stop)
        self.wait_until(lambda: not pod.is_running(), self.kubelet.logs)
        self.assertEqual((pod.pre_stop.poll(), pod.process.process.poll()), (0, 0))

    def check_a_typo_stops_at_the_first_zone(self):
        good = self.values["config"]
        others = {pod for pod in self.kubelet.of("node") if "-a-" not in pod.name}
        done = self.upgrade(config=good + "typo = 1\n", restartZone="a")
        self.assertEqual(done.returncode, 0, done.stderr + self.kubelet.logs())
        self.wait_until(lambda: "typo" in self.kubelet.logs(), self.kubelet.logs)
        self.assertNotEqual(self.upgrade(restartZone="b").returncode, 0)
        self.assertIn("the upgrade is refused", self.kubelet.logs())
        self.assertEqual({pod for pod in self.kubelet.of("node") if pod.is_ready}, others)
        self.deploy("--no-hooks", config=good, restartZone="a")

    def test_a_cluster_that_never_formed_is_upgraded_and_one_that_is_down_is_not(self):
        self.issue_all()
        self.values.update(nodes=3, zones=[], backup={}, collectors={})
        self.assert_done(self.upgrade(image=kubelet.MISSING_IMAGE))
        self.wait_until(lambda: len(self.kubelet.of("node")) == 3, "the pods exist")
        self.assert_done(self.upgrade(image="carillon", config="typo = 1\n"))
        self.wait_until(lambda: [pod.restarts >= 0 for pod in self.kubelet.of("node")]
                        == [True] * 3, self.kubelet.logs)
        self.deploy(config=VALUES["config"])

        pods = set(self.kubelet.of("node"))
        self.kubelet.down = pods
        self.wait_until(lambda: not self.plane.items("statefulsets", "apis/apps/v1")[0]["status"]
                        .get("readyReplicas"), "no node is ready")
        self.assertNotEqual(self.upgrade(image="newer").returncode, 0)
        self.assertIn("the upgrade is refused", self.kubelet.logs())
        self.assertEqual(set(self.kubelet.of("node")), pods)

    def test_the_notes_work_and_a_bad_upgrade_stops(self):
        self.check_hooks_without_a_cluster()
        self.issue_all()
        self.issue_for_postgresql()
        self.deploy(nodes=3, backup={}, postgresql={"enabled": True})
        self.check_notes()
        self.check_postgresql()
        self.check_collector_drains()
        self.check_a_typo_stops_at_the_first_zone()


if __name__ == "__main__":
    support.main()
