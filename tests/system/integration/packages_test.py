"""What the Debian packages consist of, without building them: maintainer scripts, systemd units,
and the manual's three machines. tests/system/packages installs the real packages under systemd.
"""

import glob
import json
import os
import re
import shutil
import subprocess
import tomllib

from harness import process, support

# For each unit, the files that hold its configuration or examples of it.
CONFIGURED_IN = {
    "carillond": ["cluster-config/carillond.toml", "cluster-config/production/*.toml"],
    "carillon-collector": ["cluster-config/collector.toml", "cmake/package/collector.toml"],
    "carillon-agent": ["cluster-config/agent.toml"],
}
INSTALLING = "docs/operating/INSTALLING.md"


def read(name):
    with open(os.path.join(support.REPOSITORY, name), encoding="utf-8") as file:
        return file.read()


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)


def settings_of(unit):
    return dict(re.findall(r"^(\w+)=(.*)$", read(f"cluster-config/{unit}.service"), re.MULTILINE))


def may_write(unit, path):
    settings = settings_of(unit)
    roots = ["/var/lib/" + settings["StateDirectory"],
             *(root.lstrip("-") for root in settings["ReadWritePaths"].split())]
    return any(os.path.commonpath([root, path]) == root for root in roots)


class PackagesTest(support.NodeTest):
    def test_the_units_allow_what_the_examples_and_the_manual_configure(self):
        for unit, patterns in CONFIGURED_IN.items():
            for pattern in patterns:
                for name in glob.glob(pattern, root_dir=support.REPOSITORY) or [pattern]:
                    config = tomllib.loads(read(name))
                    for path in config.get("data") or [config["spool"]]:
                        self.assertTrue(may_write(unit, path), f"{name}: {path}")
            for key in ("CapabilityBoundingSet", "AmbientCapabilities"):
                self.assertEqual(settings_of(unit)[key], "CAP_NET_BIND_SERVICE")
        made = re.findall(r"install -d -m \d+ -o (\S+) -g \S+ (\S+)", read(INSTALLING))
        self.assertEqual(len(made), 2)
        for account, path in made:
            (unit,) = [unit for unit in CONFIGURED_IN if settings_of(unit)["User"] == account]
            self.assertTrue(may_write(unit, path), path)
        for unit in ("carillon-collector", "carillon-agent"):
            settings = settings_of(unit)
            self.assertIn(os.path.basename(settings["EnvironmentFile"]), read(INSTALLING))
            self.assertEqual(int(settings["UMask"], 8) & 0o050, 0, "a group reads the archive")

    def configure_package(self, old_version):
        """Runs postinst on the system in self.root. Returns its output, which includes the calls of
        programs that would change this machine."""
        for name in ("adduser", "install", "systemctl", "deb-systemd-invoke"):
            write(f"{self.root}/bin/{name}", f'#!/bin/sh\necho "> {name} $*"\n', 0o755)
        script = read("cmake/package/carillon.postinst").replace("-d /run/", f"-d {self.root}/run/")
        environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "DPKG_ROOT": self.root,
                       "DPKG_MAINTSCRIPT_PACKAGE": "carillon"}
        return subprocess.run(["sh", "-c", script, "postinst", "configure", old_version],
                              text=True, env=environment, stdout=subprocess.PIPE, check=True).stdout

    def test_a_fresh_package_starts_no_node_and_an_upgrade_restarts_it(self):
        os.makedirs(f"{self.root}/run/systemd/system")
        write(f"{self.root}/lib/systemd/system/carillond.service",
              read("cluster-config/carillond.service"))
        fresh = self.configure_package("")
        self.assertNotRegex(fresh, r"(?m)^> .*(start|enable)")
        self.assertEqual(glob.glob(f"{self.root}/etc/systemd/system/*/*"), [], "it is not enabled")
        self.assertIn("systemctl enable --now carillond", fresh)
        self.assertIn("> deb-systemd-invoke restart carillond", self.configure_package("0.2.0-1"))

    def test_three_machines_of_the_manual_become_one_cluster(self):
        section = read("docs/operating/CLUSTER.md").partition("## Three machines")[2]
        ports = {"7480": str(support.free_port()), "7481": str(support.free_port())}
        section = re.sub(r"\b748[01]\b", lambda port: ports[port[0]], section)
        section = section.replace("10.0.0.", "127.0.0.")
        make_certs, install, config, _, make_ring, *_ = re.findall(
            r"^```\w+\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)

        def type_in(commands, directory=self.root):
            environment = dict(os.environ, PATH=f"{support.BINARIES}:{os.environ['PATH']}")
            return self.assert_done(subprocess.run(["bash", "-ec", commands], cwd=directory,
                                                   env=environment, capture_output=True))

        type_in(make_certs)
        for number in (1, 2, 3):
            machine = f"{self.root}/machine{number}"

            def there(text):
                text = text.replace("node2", f"node{number}").replace(".0.2:", f".0.{number}:")
                return re.sub(r"/(etc|var)/", rf"{machine}/\1/", text)

            shutil.copytree(f"{self.root}/certs/node{number}", f"{machine}/node{number}")
            copy_certs = install.splitlines()[1]
            type_in(there(re.sub(r"sudo | -[og] carillon", "", copy_certs)), machine)
            write(f"{machine}/etc/carillon/carillond.toml", support.SMALL_SEGMENTS + there(
                re.sub(r"(?m)^join.*", "", config) if number == 1 else config))
            unit = {key: there(value).replace("/usr/local/bin", support.BINARIES)
                    for key, value in settings_of("carillond").items()}
            type_in(unit["ExecStartPre"])
            self.addCleanup(process.Server(unit["ExecStart"].split(), f"{machine}/log").kill)

        export, plan, commit, status = make_ring.splitlines()

        def cli(command):
            return type_in(f"{export}\n{command}").stdout

        self.wait_until(lambda: ["alive"] * 3 == [one["health"] for one in json.loads(
            cli("carillon ring members --format json"))["members"]], "three members are alive")
        cli(plan + "\n" + commit.replace("--wait", "--wait --yes"))
        self.wait_until(lambda: b"all is well" in cli(status.partition("#")[0] + "|| true"),
                        lambda: cli("carillon ring status || true"))


if __name__ == "__main__":
    support.main()
