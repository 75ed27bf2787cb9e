#!/usr/bin/env python3
"""Runs clang-tidy over the C++ files that .ci/old-files does not name.

    tools/dev/tidy.py [--joined] [--changed] [FILE.cc...]     these only, whatever their age

A source that was found clean is left out until it, a header that it includes, or the configuration
changes. What was clean is kept in the compiler cache's folder, as names of empty files.

--joined reads the sources of a folder together, as the build does, which is quicker. The few
checks that look only at a main file, such as that for unused `using`, see nothing then.

--changed reads only the files that differ from the last release. A header is read through one
source that includes it. Without that release in the git history, all files are read.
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
    """The files that differ from the last release; None if git lacks its commit."""
    newest = max(ROOT.glob("tests/data/released/*/made"), key=lambda path: int(path.read_text()))
    done = subprocess.run(["git", "diff", "--name-only", newest.parent.name, "--"], cwd=ROOT,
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


@cache
def digest(path: str) -> str:
    try:
        return hashlib.sha256((ROOT / path).read_bytes()).hexdigest()
    except FileNotFoundError:
        return "gone"


def included(source: str, flags: list[str]) -> list[str]:
    words = run(CLANG, *flags, "-M", source).replace("\\\n", " ").split()[1:]
    paths = {ROOT / word for word in words}
    return sorted(os.path.relpath(path, ROOT) if path.is_relative_to(ROOT) else str(path)
                  for path in paths)


class Tidy:
    def __init__(self, wanted: list[str], commands: dict[str, list[str]]) -> None:
        self.commands = commands
        self.wanted = set(wanted)
        # Findings elsewhere are not told.
        self.lines = json.dumps([{"name": name} for name in wanted])
        self.settings = digest(".clang-tidy") + run(TIDY, "--version")
        folder = run("ccache", "--get-config", "cache_dir").strip()
        self.folder = Path(folder) / "tidy"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.looked_at = 0

    def key(self, *parts: str) -> Path:
        return self.folder / hashlib.sha256("\n".join(parts).encode()).hexdigest()

    def look(self, source: str) -> bool:
        """Whether it is clean; prints what is wrong."""
        flags = self.commands[source]
        options = " ".join(flags).replace(str(ROOT), ".")
        headers = self.key(source, options)  # names what the source included when it was last clean

        def clean(files: list[str]) -> Path:
            seen = (f"{name} {digest(name)} {name in self.wanted}" for name in files)
            return self.key(self.settings, options, *seen)

        if headers.exists():
            known = clean(headers.read_text().splitlines())
            if known.exists():
                os.utime(headers)
                os.utime(known)
                return True
        files = included(source, flags)
        if not clean(files).exists():
            self.looked_at += 1
            command = [TIDY, "--quiet", f"--line-filter={self.lines}", source, "--", *flags]
            done = subprocess.run(command, cwd=ROOT, env=HUGE_PAGES | os.environ,
                                  capture_output=True, text=True)
            if done.returncode != 0:
                print(done.stdout or done.stderr, flush=True)
                return False
        clean(files).touch()
        headers.write_text("\n".join(files))
        return True

    def forget_old(self) -> None:
        for path in self.folder.iterdir():
            if path.stat().st_mtime < time.time() - KEPT_DAYS * 86400:
                path.unlink(missing_ok=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--joined", action="store_true", help="many sources at once")
    parser.add_argument("--changed", action="store_true", help="since the last release")
    parser.add_argument("files", nargs="*", metavar="FILE.cc", help="only these, of any age")
    options = parser.parse_args()
    if not shutil.which(TIDY):
        print(f"tidy: {TIDY} is missing, skipped")
        return SKIPPED
    wanted = sorted({*new_files(), *options.files})
    commands = prepare()
    sources = {name: commands[name] for name in options.files or wanted if name in commands}
    changed = changed_files() if options.changed else None
    if changed is not None and ".clang-tidy" not in changed:
        sources = {name: sources[name] for name in covering(changed & set(wanted), list(sources))}
    if options.joined:
        sources = join(sources)
    tidy = Tidy(wanted, sources)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        wrong = list(pool.map(tidy.look, sources)).count(False)
    tidy.forget_old()
    print(f"tidy: {len(sources)} sources and their headers, {tidy.looked_at} of them changed, "
          f"{wrong} with findings")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
