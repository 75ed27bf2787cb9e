"""Each source that Carillon ships is a named writer, which a restart continues."""

import json
import os
import signal
import socket
import subprocess
import time

from harness import complete_seconds, programs, riak, support

HOST = socket.gethostname()
PYTHON_WRITER = """
import carillon, os, sys, time
client = carillon.Client(sys.argv[1])
writer = client.writer(dc=sys.argv[2], name="shop", check=sys.argv[3] == "live")
children = []
for line in sys.stdin:
    if line == "kill\\n":
        os.kill(children[-1], 9)
        os.waitpid(children.pop(), 0)
    elif child := os.fork():
        children.append(child)
    else:
        if line == "write\\n":
            writer.write({})
        parent = os.getppid()
        while os.getppid() == parent:
            time.sleep(0.1)
        os._exit(0)
"""


class SourcesTest(support.NodeTest):
    """Each test has a dc of its own, because the slots of a name belong to the whole machine."""

    def setUp(self) -> None:
        super().setUp()
        self.node = self.start()
        self.dc = os.urandom(6).hex()

    def listed(self) -> dict:
        return json.loads(self.node.output("seconds", "--writers", "--format", "json"))

    def live(self) -> list[str]:
        return sorted(one["writer"] for one in self.listed()["writers"] if one["state"] == "live")

    def await_live(self, *names: str) -> None:
        self.wait_until(lambda: self.live() == sorted(names), self.listed)

    def watermark(self) -> int:
        return self.listed()["watermarks"].get(self.dc, 0)

    def await_complete(self, epoch: int) -> None:
        self.wait_until(lambda: self.watermark() >= epoch, self.listed)

    def stored(self, epoch: int) -> list[dict]:
        return [event for _, event in complete_seconds.stored_events(self.node.http, epoch)]

    def launch(self, *words: str, line: bytes = b"") -> subprocess.Popen:
        environment = {"PYTHONPATH": os.path.join(programs.REPOSITORY, "client/python")}
        started = self.spawn(*words, cwd=self.root, stdin=subprocess.PIPE, bufsize=0,
                             stderr=subprocess.DEVNULL, environment=environment)
        started.stdin.write(line)
        return started

    def command(self, *words: str) -> list[str]:
        return [support.CLI, "--endpoint", self.node.grpc, *words, "--dc", self.dc]

    def python(self, mode: str = "live") -> list[str]:
        return [programs.PYTHON, "-c", PYTHON_WRITER, self.node.grpc, self.dc, mode]

    def punctual_line(self) -> bytes:
        return json.dumps({"timestamp": int(time.time()) + 100}).encode() + b"\n"

    def kill(self, victim: subprocess.Popen) -> None:
        victim.send_signal(signal.SIGKILL)
        victim.wait()


class RestartTest(SourcesTest):
    def assert_survives_restarts(self, name: str, words: list[str], line: bytes = b"") -> None:
        first = self.launch(*words, line=line)
        self.await_live(name)
        self.kill(first)
        first = self.launch(*words, line=line)
        self.await_complete(int(time.time()))
        self.assertEqual(len(self.live()), 1)
        # As in a reload: the second process outlives the first, and its successor gets slot 1.
        second = self.launch(*words, line=line)
        self.wait_until(lambda: len(self.live()) == 2, self.listed)
        self.kill(first)
        self.kill(second)
        self.launch(*words, line=line)
        self.await_live(name)

    def test_host(self) -> None:
        self.assert_survives_restarts("host.web7", self.command("host", "--host", "web7"))

    def test_a_pipe(self) -> None:
        self.assert_survives_restarts(f"load.{HOST}.app",
                                      self.command("load", "-", "--type", "app"),
                                      self.punctual_line())

    def test_the_cpp_writer(self) -> None:
        words = [os.path.join(programs.BINARIES, "line_writer"), self.node.grpc, self.dc]
        self.assert_survives_restarts(f"cpp.{HOST}.line_writer", words, b"{}\n")

    def test_the_python_writer(self) -> None:
        self.assert_survives_restarts("shop", self.python())

    def test_a_successor_without_events_holds_no_second(self) -> None:
        load = self.command("load", "-", "--type", "app")
        for words, line, idle in ((load, self.punctual_line(), load),
                                  (self.python(), b"", self.python("idle"))):
            killed = self.launch(*words, line=line)
            self.wait_until(self.live, "a writer")
            self.kill(killed)
            self.launch(*idle)
            self.await_live()

    def test_forked_workers_have_names_of_their_own_and_are_replaced(self) -> None:
        master = self.launch(*self.python(), line=b"write\nwrite\n")
        self.wait_until(lambda: len(self.live()) == 3, self.listed)
        master.stdin.write(b"kill\nidle\n")
        self.wait_until(lambda: len(self.live()) == 2, self.listed)
        self.assertFalse(any(one.get("shared") for one in self.listed()["writers"]))


class HeldLinesTest(SourcesTest):
    def test_a_pipe_seals_no_line_that_it_holds(self) -> None:
        """The first line may be the beginning of the stored chunk, whose rest never comes."""
        load = self.command("load", "-", "--source", "app.log", "--type", "app")
        epoch = int(time.time()) + 5
        lines = [json.dumps({"timestamp": epoch, "n": n}).encode() + b"\n" for n in range(3)]
        first = self.launch(*load, line=lines[0] + lines[1])
        first.stdin.close()
        self.assertEqual(first.wait(support.CLI_SECONDS), 0)
        second = self.launch(*load, line=lines[2])
        self.wait_until(lambda: self.live() or time.time() > epoch, "the pipe is live")
        if time.time() > epoch:  # the machine is so slow that the line may be late
            second.stdin.close()
            second.wait(support.CLI_SECONDS)
        self.await_complete(epoch)
        self.assertEqual(sorted(event["n"] for event in self.stored(epoch)), [0, 1, 2])


class RiakCellsTest(SourcesTest):
    def setUp(self) -> None:
        super().setUp()
        self.client = self.start_gateway()

    def start_gateway(self) -> riak.Client:
        self.gateway = riak.Gateway(os.path.join(self.root, "riak.log"), self.node.grpc)
        self.addCleanup(self.gateway.kill)
        return self.enterContext(riak.Client(self.gateway.protobuf))

    def put(self, epoch: int, cell: str) -> str:
        key = f"{epoch}:{self.dc}:{cell}:WEB:app:chunk0"
        self.client.put("data", key, b'[{"n":1}]')
        return key

    def put_list(self, epoch: int, *keys: str) -> None:
        self.client.put("metadata", f"{epoch}-{self.dc}", "|".join(keys))

    def test_a_second_waits_for_each_cell_also_through_a_restart(self) -> None:
        epoch = int(time.time()) - 20
        for cell in ("a", "b"):
            self.put_list(epoch - 1, self.put(epoch - 1, cell))
        self.put_list(epoch, first := self.put(epoch, "a"))
        self.put_list(epoch)  # of an unknown cell
        self.assertEqual(self.watermark(), epoch - 1)
        self.gateway.kill()
        self.client = self.start_gateway()
        self.put_list(epoch, first, self.put(epoch, "b"))
        self.assertEqual((self.live(), self.watermark()), (["riak.a", "riak.b"], epoch))

    def test_a_punctual_value_announces_its_cell_and_an_empty_list_seals_it(self) -> None:
        epoch = int(time.time()) - 20
        self.put(epoch + 120, "a")
        self.assertEqual(self.live(), ["riak.a"])
        self.put_list(epoch)
        self.assertEqual(self.watermark(), epoch)


if __name__ == "__main__":
    support.main()
