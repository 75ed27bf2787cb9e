"""What README and SENDING tell a newcomer to type, typed.

Blocks marked `sh` are commands; a block without a mark is what they print. Examples run as they
stand, in a folder that looks like a built checkout. There the programs listen on free ports instead
of their defaults.
"""

import json
import os
import re
import shutil
import socket
import subprocess
import unittest

from harness import support

BUILT_BY = ("tools/setup", "cmake ")  # whoever runs this test has done that
TEMPORARY = "/tmp/"
SCRIPT_SECONDS = 90
GO_BUILD_SECONDS = 200

# After the function `events` of READING.
PRINT_ALL = """
import json
node = "127.0.0.1:7481"
seconds = json.load(urllib.request.urlopen(f"http://{node}/v1/seconds?chunks=1"))["seconds"]
for key in [key for second in seconds for key in second["keys"]]:
    value = urllib.request.urlopen(f"http://{node}/v1/chunks/{key}").read()
    for line in events(node, "events", key, value):
        print(line.decode())
"""


def blocks(mark, page="README.md"):
    with open(os.path.join(support.REPOSITORY, page), encoding="utf-8") as file:
        found = re.findall(r"^```(\w*)\n(.*?)^```$", file.read(), re.MULTILINE | re.DOTALL)
    return [text for kind, text in found if kind == mark]


def free_ports(count):
    """They differ, as all are held until the last one is found."""
    sockets = [socket.socket() for _ in range(count)]
    try:
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        return [one.getsockname()[1] for one in sockets]
    finally:
        for one in sockets:
            one.close()


class ReadmeTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        grpc, http, collector = free_ports(3)
        self.ports = {"7480": grpc, "7481": http, "7490": collector}
        self.endpoint = f"127.0.0.1:{grpc}"
        self.bin = os.path.join(self.root, "build", "release", "bin")
        os.makedirs(self.bin)
        os.symlink(os.path.join(support.REPOSITORY, "tests"), os.path.join(self.root, "tests"))
        self.add_program("carillon")
        self.add_program("carillond", "--listen", self.endpoint, "--http", f"127.0.0.1:{http}")
        self.add_program("carillon-collector", "--endpoint", self.endpoint,
                         "--http", f"127.0.0.1:{collector}")

    def add_program(self, name, *arguments):
        """One that ends with the shell that started it."""
        path = os.path.join(self.bin, name)
        command = " ".join([os.path.join(support.BINARIES, name), *arguments])
        with open(path, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nexec setpriv --pdeathsig KILL {command} "$@"\n')
        os.chmod(path, 0o755)

    def as_here(self, commands):
        for port, here in self.ports.items():
            commands = re.sub(rf"\b{port}\b", str(here), commands)
        return commands.replace(TEMPORARY, self.root + "/")

    def type(self, commands):
        """The lines that they print. The first that fails ends them."""
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", self.as_here("\n".join(commands))], cwd=self.root,
            env=dict(os.environ, CARILLON_ENDPOINT=self.endpoint), stdin=subprocess.DEVNULL,
            capture_output=True, timeout=SCRIPT_SECONDS, preexec_fn=support.die_with_parent,
            check=False)
        return self.assert_done(done).stdout.decode().splitlines()

    def test_commands_work_as_they_stand_and_print_what_is_shown(self):
        commands = [block for block in blocks("sh") if not block.startswith(BUILT_BY)]
        self.assertGreater(len(commands), 1)
        printed = self.type(commands)
        for line in "".join(blocks("")).splitlines():
            self.assertIn(line, printed)
        self.assertTrue(any('"page":"/"' in line and '"_received"' in line for line in printed),
                        "the collector's event was not read")

    def test_what_the_build_is_told_is_there(self):
        build = "".join(block for block in blocks("sh") if block.startswith(BUILT_BY))
        self.assertTrue(os.access(os.path.join(support.REPOSITORY, "tools", "setup"), os.X_OK))
        self.assertIn("--preset release", build)
        for program in re.search(r"--target (.*)", build).group(1).split():
            self.assertTrue(os.access(os.path.join(support.BINARIES, program), os.X_OK), program)

    def test_the_reference_is_what_the_programs_say(self):
        script = os.path.join(support.REPOSITORY, "tools", "dev", "reference.py")
        said = self.assert_done(subprocess.run([script, "--print"], capture_output=True))
        with open(os.path.join(support.REPOSITORY, "docs", "REFERENCE.md"), "rb") as file:
            self.assertEqual(file.read().splitlines(), said.stdout.splitlines(), f"run {script}")

    def build_go(self, program):
        """The command that runs it. The first build compiles Go's library, which takes longer."""
        source = os.path.join(self.root, "order.go")
        with open(source, "w", encoding="utf-8") as file:
            file.write(self.as_here(program))
        subprocess.run(["go", "build", "-o", "order", source], cwd=self.root, check=True,
                       env=dict(os.environ, CGO_ENABLED="0"), timeout=GO_BUILD_SECONDS)
        return ["./order"]

    def test_examples_of_sending_store_their_events(self):
        started = [block for block in blocks("sh") if not block.startswith(BUILT_BY)]
        page = "docs/using/SENDING.md"
        python, reader = blocks("python", page)
        (script,) = blocks("js", page)
        (program,) = blocks("go", page)
        go = self.build_go(program) if shutil.which("go") else []
        shops = 2 + len(go)
        (chunk,) = [block for block in blocks("sh", page) if "/v1/chunks/" in block]
        printed = self.type([*started, f"python3 - <<'END'\n{python}END",
                             f"node --input-type=module - <<'END'\n{script}END", *go, chunk,
                             f"until [ $(carillon read --type SHOP | wc -l) = {shops} ]",
                             "do sleep 0.2; done",
                             f"echo; echo shop; python3 - <<'END'\n{reader}END",
                             "echo web; carillon read --type WEB"])
        shop, web = printed.index("shop"), printed.index("web")
        self.assertEqual(printed[shop + 1:web], ["12.5"] * shops,
                         "of Python, JavaScript, and Go if it is installed")
        users = [json.loads(line).get("user") for line in printed[web + 1:]]
        self.assertEqual(users.count(7), 2, "README's event, and that of the chunk")

    @unittest.skipIf(not os.path.isdir("/usr/lib/python3/dist-packages/zstandard"),
                     "there is no python3-zstandard")
    def test_example_of_reading_decodes_chunks(self):
        (start, *_) = [block for block in blocks("sh") if not block.startswith(BUILT_BY)]
        (python,) = blocks("python", "docs/using/READING.md")
        printed = self.type([start, f"/usr/bin/python3 - <<'END'\n{python}{PRINT_ALL}END"])
        self.assertEqual(printed.count('{"type":"WEB","user":7}'), 2, "of carillon and of Python")


if __name__ == "__main__":
    support.main()
