"""Runs the manual's configurations of other products side by side, while their collector is down
for a minute, and prints what each has lost or repeated.

Fluent Bit takes part if `fluent-bit` is in the PATH. Neither Debian nor conda-forge has it.
"""

import collections
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

from harness import collector, ports, process, support

import clients_test
from collector_test import WithCollector
from readme_test import blocks

DIALECTS = "docs/using/DIALECTS.md"
SECONDS = 70  # each client sends a line a second
OUTAGE = range(5, 65)
GREETING = 500  # the number of the lines that show that a client has started
# The table after the configuration: the collector's port, and the settings.
OUTPUTS = {"es": ("http", "http_user any", "http_passwd KEY"),
           "loki": ("http", "http_user any", "http_passwd KEY"),
           "opentelemetry": ("http", "http_user any", "http_passwd KEY"),
           "splunk": ("http", "splunk_token KEY"),
           "forward": ("forward", "Require_ack_response true"),
           "syslog": ("syslog", "Mode tcp", "syslog_message_key log")}
PINO_LOOP = """
import { createInterface } from "node:readline";
import pino from "pino";
const logger = pino(pino.destination("/var/log/app/shop.log"));
for await (const line of createInterface({ input: process.stdin })) logger.info(line);
"""


class OutageMeasured(WithCollector):
    def setUp(self):
        clients_test.require_clients(self)
        super().setUp()
        self.key, self.key_lines = self.make_key()
        self.ports = {name: ports.free_port() for name in ("http", "forward", "syslog", "relp")}
        self.senders = {}  # by name, functions that take the number of a line

    def begin_collector(self):
        streams = [word for name in ("forward", "syslog", "relp")
                   for word in (f"--{name}", f"127.0.0.1:{self.ports[name]}")]
        return self.start_collector(
            "--stream-tenant", "acme", *streams, open_=None,
            listen=f"127.0.0.1:{self.ports['http']}",
            tenants="[tenants.acme]\npacked_chunks = true\n" + self.key_lines)

    def localize(self, name, text, port="http"):
        """Puts the addresses of this test, and the directory of the client `name`, into `text`."""
        home = pathlib.Path(self.root, name)
        (home / "app").mkdir(parents=True, exist_ok=True)
        (home / "state").mkdir(exist_ok=True)
        (home / "write-key").write_text(self.key)
        text = re.sub(r"/var/(spool/rsyslog|lib/[a-z-]+)", f"{home}/state", text)
        text = re.sub(r"/var/log|/etc/carillon", str(home), text)
        text = re.sub(r"\b(7490|2514)\b", str(self.ports[port]), text)
        return text.replace("COLLECTOR", "127.0.0.1").replace("KEY", self.key)

    def configure(self, name, text, port="http"):
        path = pathlib.Path(self.root, name, "config")
        text = self.localize(name, text, port)
        path.write_text(text)
        return path

    def follow_a_file(self, name, *command):
        file = self.enterContext(open(f"{self.root}/{name}/app/a.log", "w", encoding="utf-8"))
        self.enterContext(process.Process(command, f"{self.root}/{name}.log"))
        self.senders[name] = lambda n: print(f"{name} #{n}", file=file, flush=True)

    def begin_fluent_bit(self):
        (config,) = blocks(DIALECTS, "ini")
        start = config[:config.index("    Name          http")]
        configs = {"http": self.configure("fluent-bit-http", config)}
        for output, (port, *settings) in OUTPUTS.items():
            text = start + "".join(f"    {line}\n" for line in (f"Name {output}", *settings))
            configs[output] = self.configure(f"fluent-bit-{output}", text, port)
        for output, path in configs.items():
            self.follow_a_file(f"fluent-bit-{output}", "fluent-bit", "-c", path)

    def begin_agent(self, name, config):
        path = self.configure(name, config)
        return self.enterContext(process.Server(
            [collector.COLLECTOR, "--config", path, "--http", "127.0.0.1:0"], f"{path}.log"))

    def begin_node_program(self, name, line, *arguments, **environment):
        child = self.spawn("node", *arguments, text=True, cwd=clients_test.INSTALLED,
                           stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                           environment={"CARILLON_CLIENTS": clients_test.INSTALLED, **environment})
        self.senders[name] = lambda n: print(line.format(n), file=child.stdin, flush=True)

    def begin_sdk(self, name, protocol, **more):
        (exports,) = blocks(DIALECTS, "sh", "OTEL_")
        environment = dict(re.findall(r"(OTEL_\w+)=(\S+)", self.localize(name, exports)))
        self.begin_node_program(
            name, "serve {}", os.path.join(clients_test.SOURCE, "otel_sdk.mjs"),
            **{**environment, "OTEL_SERVICE_NAME": name, "OTEL_EXPORTER_OTLP_PROTOCOL": protocol,
               **more})

    def begin_clients(self):
        if shutil.which("fluent-bit"):
            self.begin_fluent_bit()
        path = self.configure("rsyslog", *blocks(DIALECTS, "rsyslog"), "relp")
        self.follow_a_file("rsyslog", "rsyslogd", "-n", "-f", path, "-i", f"{path}.pid")
        self.begin_agent("pino", *blocks(DIALECTS, "toml", "[[tail]]"))
        self.begin_node_program("pino", "pino #{}", "--input-type=module", "-e",
                                self.localize("pino", PINO_LOOP))
        agent = self.begin_agent("agent", *blocks(DIALECTS, "toml", "[send]"))
        for name, protocol in (("http", "http/protobuf"), ("grpc", "grpc")):
            self.begin_sdk(f"sdk-{name}-without-agent", protocol)
            self.begin_sdk(f"sdk-{name}", protocol,
                           OTEL_EXPORTER_OTLP_ENDPOINT=f"http://{agent.http}")

    def stored(self, numbers=range(SECONDS)):
        """By client, how often each line or span with one of these numbers is stored."""
        found = collections.defaultdict(collections.Counter)
        for event in collector.read_events(self.node):
            if line := re.search(r"([a-z-]+) #(\d+)", json.dumps(event)):
                name, number = line[1], int(line[2])
            else:
                name, number = event["type"], event.get("attributes", {}).get("n")
            if number in numbers:
                found[name][number, "span_kind" in event] += 1
        return found

    def greet(self):
        """Returns the clients from which nothing has arrived yet."""
        silent = set(self.senders) - set(self.stored([GREETING]))
        for name in silent:
            self.senders[name](GREETING)
        time.sleep(2)
        return silent

    def test_an_outage_of_a_minute(self):
        running = self.begin_collector()
        self.begin_clients()
        self.wait_until(lambda: not self.greet(), lambda: f"{self.greet()} start", 120)
        for second in range(SECONDS):
            if second == OUTAGE.start:
                self.assertEqual(running.stop(), 0)
            if second == OUTAGE.stop:
                running = self.begin_collector()
            for send in self.senders.values():
                send(second)
            time.sleep(1)
        sent = {name: SECONDS * (2 if name.startswith("sdk") else 1) for name in self.senders}
        reliable = [name for name in sent if not name.endswith(("-syslog", "-without-agent"))]
        found = support.poll(self.stored,
                             lambda found: all(len(found[name]) == sent[name] for name in reliable))
        for name, count in sent.items():
            print(f"{name}: sent {count}, lost {count - len(found[name])}, "
                  f"repeated {found[name].total() - len(found[name])}")
        self.assertEqual({name: found[name].total() for name in reliable},
                         {name: sent[name] for name in reliable})


if __name__ == "__main__":
    support.main()
