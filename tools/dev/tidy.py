#!/usr/bin/env python3
"""Runs clang-tidy over the C++ files that .ci/old-files does not name.

    tools/dev/tidy.py [--joined] [--changed] [FILE.cc...]     these only, whatever their age

--joined reads the sources of a folder together, as the build does, which is quicker. The few
checks that look only at a main file, such as that for unused `using`, see nothing then.

--changed reads only the files that differ from the commit in .ci/linted, which has passed CI, and
that were not found clean since. A header is read through one source that includes it. Without that
commit in the git history, all files count as changed. The compiler cache's folder has an empty
file for each content that was found clean.
"""

import argparse
import hashlib
import json
import os
import shlex
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

from check_units import INCLUDE, units

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build" / "dev"  # compiles each source alone
CLANG, TIDY = "clang++-22", "clang-tidy-22"  # older ones check system headers too: 3 times as long
# The commands are gcc's, and so is the standard library, which uses what it calls deprecated.
FOR_CLANG = ["-Wno-unknown-warning-option", "-Wno-deprecated-declarations"]
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # fewer page faults and TLB misses
KEPT_DAYS = 30
SKIPPED = 77  # the exit code that tools/test counts as a skip


def run(*command: str) -> str:
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"tidy: {shlex.join(command)} failed:\n{done.stderr or done.stdout}")
    return done.stdout


def new_files() -> list[str]:
    return run("tools/dev/new_files", "*.h", "*.cc", ":!tests/data").split()


def changed_files() -> set[str] | None:
    """The files that differ from the commit in .ci/linted; None if git lacks that commit."""
    commit = (ROOT / ".ci" / "linted").read_text().splitlines()[-1]
    done = subprocess.run(["git", "diff", "--name-only", commit, "--"], cwd=ROOT,
                          capture_output=True, text=True)
    if done.returncode != 0:
        return None
    return {*done.stdout.split(), *run("git", "ls-files", "-o", "--exclude-standard").split()}


@cache
def reached_from(name: str) -> frozenset[str]:
    """A file and the project's headers that it includes, directly or not."""
    headers = [one for one in INCLUDE.findall((ROOT / name).read_text()) if (ROOT / one).exists()]
    return frozenset({name}).union(*map(reached_from, headers))


def covering(files: set[str], sources: list[str]) -> list[str]:
    """Those of `sources` that are among `files`, and one for each header that these leave out."""
    chosen = [name for name in sources if name in files]
    for header in sorted(files):
        readers = [name for name in sources if header in reached_from(name)]
        if readers and set(readers).isdisjoint(chosen):
            chosen.append(min(readers, key=lambda name: len(reached_from(name))))
    return chosen


def prepare() -> dict[str, list[str]]:
    """The command of each source, with what is generated in place."""
    if not (BUILD / "build.ninja").exists():
        run("cmake", "--preset", "dev")
    protos = [path.relative_to(ROOT).with_suffix("") for path in ROOT.glob("proto/**/*.proto")]
    generated = [f"{proto}{end}" for proto in protos for end in (".pb.h", ".grpc.pb.h")]
    generated.append("tools/riak/messages/riak_messages.pb.h")
    generated += [f"collector/dialects/otlp/otlp_{name}.pb.h" for name in ("logs", "traces")]
    run("ninja", "-C", str(BUILD), *generated)
    commands = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        flags = [word for word in words[1:words.index("-o")] if word != "-Werror"] + FOR_CLANG
        name = os.path.relpath(entry["file"], ROOT)
        commands[name] = [*flags, "-Wthread-safety"] if name.startswith("storage/") else flags
    return commands


def join(sources: dict[str, list[str]]) -> dict[str, list[str]]:
    """Few files that include all `sources`, grouped as the build groups them, with their flags."""
    # PostgreSQL's macros break what is included after them; benchmarks and fuzzers are programs.
    joined = {name: flags for name, flags in sources.items()
              if os.path.dirname(name) in ("tools/postgres", "tests/bench", "tests/fuzz")}
    groups: dict[tuple[str, ...], list[str]] = {}
    for number, unit in enumerate(units([name for name in sources if name not in joined])):
        for name in unit:
            groups.setdefault((str(number), *sources[name]), []).append(name)
    for (_, *flags), names in groups.items():
        path = BUILD / "tidy" / f"{names[0]}.cxx"  # the line filter must not take it for that file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(f'#include "{name}"\n' for name in names))
        joined[os.path.relpath(path, ROOT)] = flags
    return joined


class CleanFiles:
    """Remembers the contents in which this clang-tidy, with this configuration, found nothing."""

    def __init__(self) -> None:
        self.settings = (ROOT / ".clang-tidy").read_bytes() + run(TIDY, "--version").encode()
        self.folder = Path(run("ccache", "--get-config", "cache_dir").strip()) / "tidy"
        self.folder.mkdir(parents=True, exist_ok=True)

    def mark_of(self, name: str) -> Path:
        content = self.settings + name.encode() + (ROOT / name).read_bytes()
        return self.folder / hashlib.sha256(content).hexdigest()

    def forget_old(self) -> None:
        for path in self.folder.iterdir():
            if path.stat().st_mtime < time.time() - KEPT_DAYS * 86400:
                path.unlink(missing_ok=True)


def is_clean(source: str, flags: list[str], wanted: list[str]) -> bool:
    """Prints the findings in `source` and its headers, as far as they are among `wanted`."""
    lines = json.dumps([{"name": name} for name in wanted])
    done = subprocess.run([TIDY, "--quiet", f"--line-filter={lines}", source, "--", *flags],
                          cwd=ROOT, env=HUGE_PAGES | os.environ, capture_output=True, text=True)
    if done.returncode != 0:
        print(done.stdout or done.stderr, flush=True)
    return done.returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--joined", action="store_true", help="many sources at once")
    parser.add_argument("--changed", action="store_true", help="since the commit in .ci/linted")
    parser.add_argument("files", nargs="*", metavar="FILE.cc", help="only these, of any age")
    options = parser.parse_args()
    if not shutil.which(TIDY):
        print(f"tidy: {TIDY} is missing, skipped")
        return SKIPPED
    wanted = sorted({*new_files(), *options.files})
    commands = prepare()
    sources = {name: commands[name] for name in options.files or wanted if name in commands}
    clean = CleanFiles()
    marks = {name: clean.mark_of(name) for name in wanted}
    if options.changed:
        changed = changed_files()
        if changed is not None and ".clang-tidy" not in changed:
            marks = {name: mark for name, mark in marks.items() if name in changed}
        unread = {name for name, mark in marks.items() if not mark.exists()}
        sources = {name: sources[name] for name in covering(unread, list(sources))}
    read = set().union(*map(reached_from, sources))
    if options.joined:
        sources = join(sources)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        wrong = list(pool.map(lambda name: is_clean(name, sources[name], wanted),
                              sources)).count(False)
    if not wrong:
        for name in read & marks.keys():
            marks[name].touch()
    clean.forget_old()
    print(f"tidy: {len(sources)} sources and their headers, {wrong} with findings")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
