"""The paths of the programs under test, and one run of the command line.

CARILLON_BIN names the directory of the programs. A relative path starts at the repository.
"""

import os
import subprocess

REPOSITORY = os.path.normpath(os.path.join(os.path.realpath(__file__), "..", "..", "..", ".."))
BINARIES = os.path.join(REPOSITORY, os.environ.get("CARILLON_BIN", "build/release/bin"))
DAEMON = os.path.join(BINARIES, "carillond")
COLLECTOR = os.path.join(BINARIES, "carillon-collector")
CLI = os.path.join(BINARIES, "carillon")
UNIT_TESTS = os.path.join(REPOSITORY, "build", "quick", "bin")
PEERS = os.path.join(REPOSITORY, "build", "peers", "bin")  # tests/system/install_peers
PREFIX = os.environ.get("CARILLON_PREFIX", "/usr")  # where tools/setup has installed its packages
PYTHON = os.path.join(PREFIX, "bin", "python3")

CLI_SECONDS = 120


def run_cli(*arguments, endpoint="127.0.0.1:1", stdin=b"", cwd=None, environment=None,
            seconds=CLI_SECONDS, program=CLI):
    """Returns a CompletedProcess with bytes. The caller checks the exit code."""
    environment = {**os.environ, "CARILLON_ENDPOINT": endpoint, **(environment or {})}
    return subprocess.run([program, *map(str, arguments)], input=stdin, capture_output=True,
                          timeout=seconds, env=environment, cwd=cwd, check=False)


def cli_output(*arguments, **options):
    """Returns the output of a command that must succeed. It has no time limit by default."""
    done = run_cli(*arguments, **{"seconds": None, **options})
    if done.returncode != 0:
        raise RuntimeError(f"{done.args} exited with {done.returncode}: {done.stderr.decode()}")
    return done.stdout
