"""Debian's shippers and libraries (tools/setup test), unmodified, against a real collector that wants a
key. What is not installed is skipped."""

import glob
import json
import os
import shutil
import subprocess
import unittest

from harness import collector, process, support
from collector_test import WithCollector

COUNT = 20


class ShippersTest(WithCollector):
    def setUp(self):
        super().setUp()
        self.key, lines = self.make_key("shop")
        self.begin("[tenants.shop]\n" + lines)

    def begin(self, tenants, *arguments):
        """A collector whose HTTP wants the key."""
        arguments = ["--stream-tenant", "shop", *arguments]
        for name in ("forward", "syslog", "relp"):
            arguments += [f"--{name}", "127.0.0.1:0"]
        self.running = self.start_collector(*arguments, open_=None, tenants=tenants)

    def daemon(self, *command):
        """Runs until its `with` block ends."""
        return process.Process(command, os.path.join(self.root, "daemon.log"))

    def daemon_log(self):
        with open(os.path.join(self.root, "daemon.log"), encoding="utf-8") as file:
            return file.read()

    def written(self, name, text):
        path = os.path.join(self.root, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def ship_by_rsyslog(self, action):
        lines = self.written("in.log", "".join(f"line {n} of the log\n" for n in range(COUNT)))
        state = os.path.join(self.root, "rsyslog")
        os.mkdir(state)
        config = self.written("rsyslog.conf", f"""
            global(workDirectory="{state}")
            module(load="imfile" PollingInterval="1")
            input(type="imfile" File="{lines}" Tag="shop:")
            {action}""")
        with self.daemon("rsyslogd", "-n", "-f", config, "-i", os.path.join(self.root, "pid")):
            events = collector.await_events(self.node, COUNT)
        found = [json.dumps(event) for event in events]
        for n in range(COUNT):
            self.assertEqual(sum(f"line {n} of the log" in one for one in found), 1, found[:2])

    @unittest.skipIf(shutil.which("rsyslogd") is None, "there is no rsyslog")
    def test_rsyslog_over_tcp(self):
        port = self.running.addresses["syslog"].rpartition(":")[2]
        self.ship_by_rsyslog(f"""action(type="omfwd" protocol="tcp" target="127.0.0.1" port="{port}"
            tcp_framing="octet-counted" template="RSYSLOG_SyslogProtocol23Format")""")

    @unittest.skipIf(shutil.which("logger") is None, "there is no logger")
    def test_logger_in_both_formats_and_framings(self):
        host, _, port = self.running.addresses["syslog"].rpartition(":")
        ways = [(form, *framing) for form in ("--rfc5424", "--rfc3164")
                for framing in ((), ("--octet-count",))]
        for n, way in enumerate(ways):
            subprocess.run(["logger", "--server", host, "--port", port, "--tcp", "--tag", "shop",
                            *way, f"line {n}"], check=True, timeout=20)
        events = collector.await_events(self.node, len(ways), type_="shop")
        self.assertEqual(sorted(event["message"] for event in events),
                         [f"line {n}" for n in range(len(ways))])
        self.assertEqual({type(event["timestamp"]) for event in events} - {int, float}, set())

    @unittest.skipUnless(glob.glob("/usr/lib/*/rsyslog/omrelp.so"), "there is no rsyslog-relp")
    def test_rsyslog_over_relp(self):
        port = self.running.addresses["relp"].rpartition(":")[2]
        self.ship_by_rsyslog(f"""module(load="omrelp")
            action(type="omrelp" target="127.0.0.1" port="{port}"
            template="RSYSLOG_SyslogProtocol23Format")""")

    @unittest.skipUnless(glob.glob("/usr/lib/*/rsyslog/omrelp.so"), "there is no rsyslog-relp")
    def test_rsyslog_over_relp_with_tls(self):
        files = [os.path.join(self.root, name) for name in ("tls.crt", "tls.key")]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj",
                        "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-out", files[0], "-keyout", files[1]],
                       check=True, capture_output=True, timeout=20)
        self.running.kill()
        self.begin("[tenants.shop]\n", "--tls-certificate", files[0], "--tls-key", files[1])
        port = self.running.addresses["relp"].rpartition(":")[2]
        self.ship_by_rsyslog(f"""module(load="omrelp" tls.tlslib="openssl")
            action(type="omrelp" target="127.0.0.1" port="{port}" tls="on" tls.cacert="{files[0]}"
            template="RSYSLOG_SyslogProtocol23Format")""")

    @unittest.skipUnless(glob.glob("/usr/lib/*/rsyslog/omelasticsearch.so"),
                         "there is no rsyslog-elasticsearch")
    def test_rsyslogs_omelasticsearch_over_its_quota(self):
        """Nothing of it is told to send again what is refused."""
        self.running.kill()
        self.key, lines = self.make_key("shop")
        self.begin("[tenants.shop]\nquota = { events_per_second = 5, events_burst = 10 }\n" + lines)
        self.ship_by_rsyslog(f"""module(load="omelasticsearch")
            {self.omelasticsearch()} bulkmode="on" queue.type="linkedlist"
                queue.dequeuebatchsize="8")""")
        self.assertEqual(self.running.metric("requests_total", dialect="elasticsearch",
                                             code="RESOURCE_EXHAUSTED"), 0)

    def omelasticsearch(self):
        """The begin of its action."""
        host, _, port = self.running.http.rpartition(":")
        return (f'action(type="omelasticsearch" server="{host}" serverport="{port}"'
                f' uid="any" pwd="{self.key}"')

    @unittest.skipUnless(glob.glob("/usr/lib/*/rsyslog/omelasticsearch.so"),
                         "there is no rsyslog-elasticsearch")
    def test_rsyslogs_omelasticsearch_as_it_is_over_its_quota(self):
        """One message a request, to /system/events."""
        self.running.kill()
        self.key, lines = self.make_key("shop")
        self.begin("[tenants.shop]\nquota = { events_per_second = 10, events_burst = 1 }\n" + lines)
        self.ship_by_rsyslog(f"""module(load="omelasticsearch")
            {self.omelasticsearch()})""")

    @unittest.skipIf(shutil.which("collectd") is None, "there is no collectd")
    def test_collectds_write_http(self):
        config = self.written("collectd.conf", f"""
            Hostname "h1"
            Interval 1
            BaseDir "{self.root}"
            PIDFile "{self.root}/collectd.pid"
            TypesDB "/usr/share/collectd/types.db"
            LoadPlugin load
            LoadPlugin write_http
            <Plugin write_http>
              <Node "collector">
                URL "http://{self.running.http}/collectd"
                User "any"
                Password "{self.key}"
                Format "JSON"
                BufferSize 1024
              </Node>
            </Plugin>
            """)
        with self.daemon("collectd", "-f", "-C", config):
            events = collector.await_events(self.node, 2)
        self.assertGreaterEqual(len(events), 2, self.daemon_log())
        self.assertEqual({(event["host"], event["plugin"]) for event in events}, {("h1", "load")})

    @unittest.skipIf(not os.path.isdir("/usr/lib/python3/dist-packages/sentry_sdk"),
                     "there is no python3-sentry-sdk")
    def test_sentrys_library_for_python(self):
        program = f"""
import sentry_sdk
sentry_sdk.init("http://{self.key}@{self.running.http}/42")
for n in range({COUNT}):
    sentry_sdk.capture_message(f"line {{n}} of the log")
sentry_sdk.flush()"""
        subprocess.run(["/usr/bin/python3", "-c", program], check=True, timeout=60)
        events = collector.await_events(self.node, COUNT, type_="42")
        self.assertEqual(sorted(event["message"] for event in events),
                         sorted(f"line {n} of the log" for n in range(COUNT)))

    @unittest.skipIf(not os.path.isdir("/usr/lib/python3/dist-packages/fluent"),
                     "there is no python3-fluent-logger")
    def test_pythons_fluent_logger(self):
        port = self.running.addresses["forward"].rpartition(":")[2]
        program = f"""
from fluent import sender
logger = sender.FluentSender("shop", host="127.0.0.1", port={port})
for n in range({COUNT}):
    assert logger.emit("cart", {{"n": n}}), logger.last_error
logger.close()"""
        subprocess.run(["/usr/bin/python3", "-c", program], check=True, timeout=60)
        events = collector.await_events(self.node, COUNT)
        self.assertEqual(sorted(event["n"] for event in events), list(range(COUNT)))


if __name__ == "__main__":
    support.main()
