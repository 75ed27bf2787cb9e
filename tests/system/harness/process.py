"""Child processes that cannot outlive their test or benchmark.

The kernel kills a child when the thread that started it ends (PR_SET_PDEATHSIG). So start a child
from the main thread. The time limits only stop a hang.
"""

import contextlib
import ctypes
import os
import selectors
import signal
import subprocess
import time

START_SECONDS = 60
STOP_SECONDS = 60

PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None)


def die_with_parent():
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)


def spawn(*command, environment=None, before=die_with_parent, **options):
    """Returns a Popen. `environment` adds variables, and `options` go to Popen.

    `before` runs in the child, and must call die_with_parent. It may change os.environ only
    if there is no `environment`."""
    return subprocess.Popen([str(word) for word in command], preexec_fn=before,
                            env={**os.environ, **environment} if environment else None, **options)


def end(child, with_signal=signal.SIGKILL):
    """Signals a Popen unless it has exited, closes its pipes, and returns its exit code."""
    child.send_signal(with_signal)
    try:
        return child.wait(STOP_SECONDS)
    except subprocess.TimeoutExpired:
        child.kill()
        child.wait(STOP_SECONDS)
        raise
    finally:
        for pipe in filter(None, (child.stdin, child.stdout, child.stderr)):
            with contextlib.suppress(BrokenPipeError):
                pipe.close()


def cpu_seconds(pid):
    """The user and system time of a running process, without its children."""
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_bytes(pid):
    """The most resident memory that a running process has had."""
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM:")) * 1024


def children(pid):
    """The processes that the main thread of `pid` has started."""
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
        return file.read().split()


def has_unwritten_log(pid):
    """Whether a node or collector at or below `pid` still has to write a line that it has logged.

    Their thread "log" writes the lines (base/process/log_queue.h). Whoever logs wakes it, and it
    sleeps again when no line is left."""
    try:
        threads, below = os.listdir(f"/proc/{pid}/task"), children(pid)
    except (FileNotFoundError, ProcessLookupError):
        return False
    for thread in threads:
        with (contextlib.suppress(FileNotFoundError, ProcessLookupError),
              open(f"/proc/{pid}/task/{thread}/stat", "rb") as file):
            if file.read().split()[1:3] in ([b"(log)", b"R"], [b"(log)", b"D"]):
                return True
    return any(map(has_unwritten_log, below))


class Process:
    """A program that appends its output to a log file. A `with` block stops it at the end."""

    def __init__(self, command, log_path, **options):
        """`options` go to spawn."""
        self.log_path = log_path
        with open(log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = spawn(*command, stderr=log,
                                 **{"stdin": subprocess.DEVNULL, "stdout": log, **options})

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.stop()

    def log(self):
        """All that this process has logged so far. SIGKILL can lose the last lines."""
        deadline = time.monotonic() + STOP_SECONDS
        while (self.process.returncode is None and has_unwritten_log(self.process.pid)
               and time.monotonic() < deadline):
            time.sleep(0.001)
        with open(self.log_path, "rb") as file:
            file.seek(self.log_start)
            return file.read().decode(errors="replace")

    def cpu_seconds(self):
        return cpu_seconds(self.process.pid)

    def stop(self):
        """Sends SIGTERM, and returns the exit code."""
        return end(self.process, signal.SIGTERM)

    def kill(self):
        return end(self.process)


class DidNotStart(Exception):
    """A server exited before it was ready."""

    def __init__(self, program, code, log):
        super().__init__(f"{program} exited with {code}: {log}")
        self.code = code
        self.log = log


class Server(Process):
    """A program that prints lines of "NAME ADDRESS" and then "ready"."""

    def __init__(self, command, log_path, wait=True, **options):
        """With wait=False, `addresses` stays empty until the caller calls await_ready."""
        super().__init__(command, log_path, stdout=subprocess.PIPE, **options)
        self.addresses = {}
        if wait:
            try:
                self.await_ready()
            except BaseException:
                self.kill()
                raise

    def await_ready(self):
        deadline = time.monotonic() + START_SECONDS
        text = b""
        with selectors.DefaultSelector() as selector:
            selector.register(self.process.stdout, selectors.EVENT_READ)
            while not text.endswith(b"ready\n"):
                if not selector.select(max(0, deadline - time.monotonic())):
                    raise TimeoutError(f"no 'ready' within {START_SECONDS} s: {text}")
                block = os.read(self.process.stdout.fileno(), 4096)
                if not block:
                    raise DidNotStart(os.path.basename(self.process.args[0]),
                                      self.process.wait(STOP_SECONDS), self.log())
                text += block
        for line in text.decode().splitlines():
            name, _, address = line.partition(" ")
            self.addresses[name] = address

    @property
    def http(self):
        return self.addresses.get("http")
