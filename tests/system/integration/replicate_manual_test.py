"""What the manual of replication shows: the drill as printed, `local --dcs`, and the benchmark."""

import json
import os
import re
import signal
import subprocess

from harness import process, replication, support


class ManualTest(replication.ReplicationTest):
    def test_the_drill_runs_as_printed(self):
        path = os.path.join(support.REPOSITORY, "docs", "operating", "REPLICATION.md")
        with open(path, encoding="utf-8") as file:
            drill = file.read().partition("\n## Drill")[2]
        script = "".join(re.findall(r"(?s)```sh\n(.*?)```", drill))
        for printed in ("127.0.0.1:7480", "127.0.0.1:7580"):
            script = script.replace(printed, support.free_address())
        shell = process.Process(
            ["bash", "-e", "-c", script + "wait\n"], self.directory + ".log", cwd=self.root,
            environment={"PATH": support.BINARIES + os.pathsep + os.environ["PATH"]},
            start_new_session=True)
        try:
            code = shell.process.wait(200)
        except subprocess.TimeoutExpired:
            code = None
        if code != 0:
            os.killpg(shell.process.pid, signal.SIGKILL)
        self.assertEqual(code, 0, shell.log())
        self.assertEqual(sorted(re.findall(r'\{"order": ?(\d)\}', shell.log())), ["1", "2", "3"])

    def test_local_starts_two_clusters_that_replicate_to_each_other(self):
        port = support.free_port(4)
        addresses = {"1": f"127.0.0.1:{port}", "2": f"127.0.0.1:{port + 2}"}
        count = 0
        for options in (["--dcs", 2, "--nodes", 1, "--base-port", port], []):
            local = process.Process([support.CLI, "local", "--data", self.directory, *options],
                                    self.directory + ".log")
            self.addCleanup(local.kill)
            self.wait_until(lambda: "ready;" in local.log(), local.log)  # noqa: B023
            for dc, address in addresses.items():
                self.assert_done(support.run_cli("load", "-", "--dc", dc, "--time", "now",
                                                 "--type", "t", endpoint=address,
                                                 stdin=b'{"n":%d}\n' % count))
                count += 1

            def counts():
                return [support.run_cli("read", "--from", "-1h", "--to", "now+1m",
                                        endpoint=address).stdout.count(b"\n")
                        for address in addresses.values()]

            self.wait_until(lambda: counts() == [count, count], local.log)  # noqa: B023
            self.assertEqual(local.stop(), 0, local.log())
        self.assert_done(support.run_cli("local", "--data", self.directory, "--dcs", 3), 2)

    def test_the_benchmark_shows_that_values_cross_once_and_idle_passes_cost_only_tokens(self):
        done = support.run_cli("--format", "json", "bench", "copy", "--bytes", "20MB",
                               "--hours", 20, "--dir", self.root)
        figures = json.loads(self.assert_done(done).stdout)
        moves = {move["name"]: move for move in figures["moves"]}
        self.assertTrue(1 <= moves["replication"]["link_per_value"] <= 1.03, moves)
        for name in ("replication", "backup"):
            few, many = (one for one in figures["idle_passes"] if one["name"] == name)
            self.assertEqual((few["compared_hours"], many["compared_hours"]), (0, 0))
            self.assertLess(many["link_bytes"] - few["link_bytes"],
                            32 * (many["hours"] - few["hours"]))


if __name__ == "__main__":
    support.main()
