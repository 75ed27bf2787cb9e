"""Runs the last release's own system tests, from git, on the programs in CARILLON_BIN.

    tests/system/compare/old_tests [NAME...]

A NAME is a directory, or a file, class, or test in it: postgres, integration/kill_test,
integration/kill_test.KillTest. The tests use the release's Python client, manual, and examples.
All files run, and the end of the output has each failure that accepted.toml does not list.

CARILLON_UPGRADE_FROM: another release; CARILLON_JOBS: files at a time; CARILLON_SEED.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from compare import differences
from harness import releases, support

DIRECTORIES = ("integration", "postgres", "faults")
BUILD = pathlib.Path(support.REPOSITORY, "build")
LOGS = BUILD / "test-logs" / "old-tests"


def check_out(tree):
    """The release's files, with links to the other products that are installed in build/."""
    archive = subprocess.check_output(["git", "-C", support.REPOSITORY, "archive",
                                       releases.UPGRADE_FROM])
    subprocess.run(["tar", "-xC", tree], input=archive, check=True)
    tree.chmod(0o755)  # PostgreSQL runs as another user
    (tree / "build").mkdir()
    for path in BUILD.iterdir():
        if path.is_dir() and not (path / "CMakeCache.txt").exists():
            (tree / "build" / path.name).symlink_to(path)


def expand(system, names):
    """Replaces each directory by its files."""
    for name in names:
        if name in DIRECTORIES:
            files = [f"{name}/{path.stem}" for path in (system / name).glob("*_test.py")]
            yield from differences.unaccepted("not_run", files)
        elif (system / f"{name.partition('.')[0]}.py").is_file():
            yield name.removesuffix(".py")
        else:
            sys.exit(f"{releases.UPGRADE_FROM} has no test {name}\n\n{__doc__}")


def failures_in(file, output):
    """A line for each failure that unittest reports, with the beginning of its error."""
    for report in output.split("=" * 70 + "\n")[1:]:
        if test := re.match(r"(?:FAIL|ERROR): \w+ \((?:__main__\.)?([\w.]+)\)(.*)", report):
            error = re.search(r"^Traceback.*\n(?: .*\n)+(.*)", report, re.MULTILINE)
            yield f"{file}.{test[1]}{test[2][:200]}: {error[1][:400] if error else ''}"


def run(system, name):
    """Returns the numbers of passed and skipped tests, and the failures."""
    directory, _, test = name.partition("/")
    log = LOGS / f"{directory}-{test}.log"
    # The release's runner must not count accepted failures, or import this checkout's harness.
    environment = {**os.environ, "CARILLON_BIN": support.BINARIES, "CARILLON_JOBS": "1",
                   "CARILLON_COUNTS": "", "PYTHONPATH": "", "CI": "false"}
    with log.open("wb") as file:
        code = subprocess.call([system / directory / "run", test], env=environment,
                               stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    output = log.read_text("utf-8", errors="replace")
    failures = list(failures_in(name.partition(".")[0], output))
    counts = re.search(r"^counts: (\d+) passed, \d+ failed, (\d+) skipped", output, re.MULTILINE)
    if not counts or (code != 0 and not failures):
        failures.append(f"{name}: it crashed, hung, or ran no test")
    passed, skipped = map(int, counts.groups()) if counts else (0, 0)
    print("\n".join([f"{name}: {passed} passed, {len(failures)} failed",
                     *sorted(set(re.findall(r"^SKIPPED .*", output, re.MULTILINE)))]))
    return passed, skipped, failures


def main():
    LOGS.mkdir(parents=True, exist_ok=True)
    jobs = int(os.environ.get("CARILLON_JOBS", "1"))
    with (tempfile.TemporaryDirectory(prefix="carillon-old-") as tree,
          concurrent.futures.ThreadPoolExecutor(jobs) as pool):
        check_out(pathlib.Path(tree))
        system = pathlib.Path(tree, "tests", "system")
        names = list(expand(system, sys.argv[1:] or DIRECTORIES))
        passed, skipped, failures = zip(*pool.map(lambda name: run(system, name), names))
    left = differences.unaccepted("old_tests", sum(failures, []))
    if left:
        print(f"FAILED, and not in {differences.LIST.name} (logs: {LOGS}):", *left, sep="\n")
    return subprocess.call([f"{support.REPOSITORY}/tests/system/report",
                            f"tests of {releases.UPGRADE_FROM}",
                            *map(str, (sum(passed), len(left), sum(skipped)))])


if __name__ == "__main__":
    sys.exit(main())
