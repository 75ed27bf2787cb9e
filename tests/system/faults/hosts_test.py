"""Sets up a cluster by the commands of docs/operating/CLUSTER.md, and by those of compose.yaml.
Each host is a network namespace."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile

from harness import cluster, namespaces, support

COMPOSE = os.path.join(support.REPOSITORY, "compose.yaml")
PAGE = os.path.join(support.REPOSITORY, "docs/operating/CLUSTER.md")
UNIT = os.path.join(support.REPOSITORY, "cluster-config/carillond.service")


def blocks():
    """The code of the section "Three machines", with the addresses of the namespaces."""
    with open(PAGE, encoding="utf-8") as file:
        section = file.read().partition("## Three machines")[2].partition("\n#")[0]
    return re.findall(r"^```\w+\n(.*?)^```$", section.replace("10.0.0.", namespaces.PREFIX),
                      re.MULTILINE | re.DOTALL)


def services():
    """The command of each, in the order in which they start."""
    with open(COMPOSE, encoding="utf-8") as file:
        text = file.read().partition("\nservices:\n")[2]
    text = re.sub(r"node(\d):(?=74)", namespaces.PREFIX + r"\1:", text)
    found = re.findall(r"^  (\w+):\n(?:    .*\n)*?    command: (.*)\n", text, re.MULTILINE)
    return {name: shlex.split(command) for name, command in found}


class HostsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        reason = namespaces.why_not()
        if reason:
            self.skipTest(reason)
        network = namespaces.Network().__enter__()
        self.addCleanup(network.__exit__)
        self.hosts = {host.address: host
                      for host in (network.add(f"n{i}", i) for i in range(1, 5))}
        network.enter_test()
        self.environment = {
            **os.environ, "HOME": self.root,
            "PATH": support.BINARIES + os.pathsep + os.environ["PATH"]}

    def start_node(self, number, install, config):
        """As the package's unit does, with /etc and /var in the node's folder."""
        name, address = f"node{number}", f"{namespaces.PREFIX}{number}"
        machine = os.path.join(self.root, name)

        def there(text):
            text = text.replace(f"= '{namespaces.PREFIX}2:", f"= '{address}:")  # not in `join`
            text = text.replace("node2", name)
            return re.sub(r"/(etc|var)/", rf"{machine}/\1/", text)

        shutil.copytree(os.path.join(self.root, "certs", name), os.path.join(machine, name))
        copy_certs = re.sub(r"sudo | -[og] carillon", "", install.splitlines()[1])
        self.run_at_admin(f"cd {machine} && {there(copy_certs)}")
        with open(there("/etc/carillon/carillond.toml"), "w", encoding="utf-8") as file:
            file.write(there(config))
        with open(UNIT, encoding="utf-8") as file:
            check, start = re.findall(r"(?m)^ExecStart\w*=/usr/local/bin/(.*)", file.read())
        self.run_at_admin(there(check))
        self.serve(name, there(start).split(), address, wait=False)

    def serve(self, name, words, address, wait=True):
        """In a folder of its own."""
        host = self.hosts[address]
        folder = os.path.join(self.root, name)
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, "log"), "wb") as log:
            self.spawn(*words, cwd=folder, environment=self.environment, stdout=log, stderr=log,
                       before=host.before)
        if wait:
            self.await_ready(name)

    def await_ready(self, name):
        self.wait_until(lambda: b"ready\n" in self.log_of(name), lambda: self.log_of(name))

    def log_of(self, name):
        with open(os.path.join(self.root, name, "log"), "rb") as file:
            return file.read()

    def run_at_admin(self, line, code=0):
        done = subprocess.run(["bash", "-c", line], cwd=self.root, env=self.environment,
                              capture_output=True, text=True, timeout=support.CLI_SECONDS,
                              check=False)
        self.assertEqual(done.returncode, code, (line, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def await_well(self, status):
        """On a busy machine, a node's report can come too late for one call."""
        def run():
            return self.run_at_admin(f"({status}\n) || true")
        self.wait_until(lambda: "all is well" in run(), run)

    def test_the_commands_of_the_page_make_a_ring(self):
        make_certs, install, config, _, make_ring = blocks()
        self.run_at_admin("set -e\n" + make_certs)
        for number in (3, 1, 2):
            self.start_node(number, install, config)
        export, wait, status = make_ring.splitlines()
        self.environment.update(one.split("=", 1) for one in export.split()[1:])
        self.run_at_admin(wait)
        self.run_at_admin("echo '{\"a\":1}' | carillon load --type t --time now -")
        self.await_well(status)
        stranger = "env -u CARILLON_CERTS carillon --timeout 2 "
        self.assertIn("speaks TLS only", self.run_at_admin(stranger + "ring status", 1))

    def test_the_services_of_compose_make_a_ring_that_takes_events(self):
        self.environment["CARILLON_ENDPOINT"] = namespaces.PREFIX + "1:7480"
        address = {"node1": 1, "node2": 2, "node3": 3, "collector": 4}
        said = {}
        commands = services()
        postgresql = commands.pop("postgresql")
        for name, words in commands.items():
            words = [word.replace("/var/lib", os.path.join(self.root, name)) for word in words]
            if name in address:
                self.serve(name, words, f"{namespaces.PREFIX}{address[name]}",
                           wait=name == "collector")
            else:
                for node in ("node1", "node2", "node3"):
                    self.await_ready(node)
                said[name] = self.run_at_admin(shlex.join(words))
        self.await_well("carillon ring status")
        key = re.search(r"^key (\S+)", said["tenant"], re.MULTILINE)[1]
        events = f"http://{namespaces.PREFIX}4:7490/v1/events -d '{{\"type\":\"WEB\",\"user\":7}}'"
        self.assertIn("401", self.run_at_admin(f"curl -si {events}"))
        self.run_at_admin(f"curl -sf --retry 9 --retry-all-errors -u {key}: {events}")
        self.wait_until(lambda: '"user":7' in self.run_at_admin("carillon read --from -5m"),
                        lambda: self.log_of("collector"))
        if os.path.exists(os.path.join(support.BINARIES, "../postgres/private-server")):
            self.check_postgresql(postgresql)

    def check_postgresql(self, words):
        # As root, the server runs under another account, which cannot enter the test's directory.
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))
        address = namespaces.PREFIX + "4"
        server = self.spawn(*words[:-1], folder, environment=self.environment,
                            stdout=subprocess.PIPE, before=self.hosts[address].before)
        self.addCleanup(support.poll, lambda: not os.path.exists(f"{folder}/data/postmaster.pid"))
        self.addCleanup(server.communicate)
        self.addCleanup(server.terminate)
        url = server.stdout.readline().decode().strip().replace("0.0.0.0", address)
        self.assertEqual(self.run_at_admin(f"psql {url} -qAtXc 'SELECT type FROM events'"), "WEB\n")


if __name__ == "__main__":
    cluster.main()
