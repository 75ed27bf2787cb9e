#!/usr/bin/env python3
"""Checks that the unity build cannot change which function a source calls.

The compiler refuses two equal definitions in one unit, but it takes two functions of one name as
overloads. A call could then reach the local function of another source. Prints each such name, and
exits with 1 if there is one.
"""

import re
import subprocess
import sys
from collections import defaultdict
from functools import cache
from itertools import permutations
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FUNCTION = re.compile(r"^(?!using |struct |class |static_assert)[A-Za-z][^=({\n]*[ *&]([A-Z]\w+)\(",
                      re.M)
UNNAMED = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.M | re.S)
INCLUDE = re.compile(r'^#include "(.+)"', re.M)
CALL = re.compile(r"(?<![.>:\w])([A-Z]\w+)\(")
# Each overload converts one message type, so no two of them can take the same argument.
OVERLOADED = {"ToProto", "FromProto", "ToMessage", "FromMessage"}
# These are compiled one by one.
ALONE = [":!tests/data", ":!tests/bench", ":!tests/fuzz", ":!docs",
         ":!tests/sim/gossip/gossip_table.cc", ":(exclude,glob)tools/postgres/*"]


def read(*patterns: str) -> dict[str, str]:
    command = ["git", "ls-files", "-co", "--exclude-standard", *patterns]
    names = subprocess.check_output(command, cwd=ROOT, text=True).split()
    return {name: (ROOT / name).read_text() for name in names if (ROOT / name).exists()}


def units(sources: list[str]) -> list[list[str]]:
    """The sources that are compiled together, as cmake/CarillonUnits.cmake groups them."""
    table = (ROOT / "cmake" / "CarillonUnits.cmake").read_text()
    apart: dict[str, str] = {}
    for entry in re.findall(r"^carillon_unit\(([^)]*)\)", table, re.M):
        folder, *names = entry.split()
        apart |= {f"{folder}/{name}.cc": entry for name in names}
    parents: dict[str, str] = {}
    for target, parts in re.findall(r"^set\(CARILLON_PARTS_(\w+) ([^)]*)\)", table, re.M):
        parent = target.replace("_", "/")
        parents |= {f"{parent}/{part}": parent for part in parts.split()}
    grouped = defaultdict(list)
    for name in sources:
        folder = str(Path(name).parent)
        grouped[apart.get(name, parents.get(folder, folder))].append(name)
    return list(grouped.values())


class Source:
    """The free functions of one source."""

    def __init__(self, text: str, headers: dict[str, str]) -> None:
        included: set[str] = set()
        waiting = INCLUDE.findall(text)
        while waiting:
            name = waiting.pop()
            if name in headers and name not in included:
                included.add(name)
                waiting += INCLUDE.findall(headers[name])
        self.declared = {(function, name) for name in included
                         for function in functions(headers[name])}
        self.local = functions("".join(UNNAMED.findall(text))) - OVERLOADED
        self.called = set(CALL.findall(text)) & (self.local | {one for one, _ in self.declared})

    def confused_by(self, other: "Source") -> set[str]:
        """The functions that this source calls, and that get another overload from `other`."""
        foreign = {function for function, _ in other.declared - self.declared}
        return self.called & (other.local | self.local & foreign)


@cache
def functions(text: str) -> frozenset[str]:
    return frozenset(FUNCTION.findall(text))


def main() -> int:
    headers = read("*.h", *ALONE)
    sources = {name: Source(text, headers) for name, text in read("*.cc", *ALONE).items()}
    problems = [f"{caller}: {other} brings another {function} into the unit; rename one of them"
                for unit in units(list(sources)) for caller, other in permutations(unit, 2)
                for function in sorted(sources[caller].confused_by(sources[other]))]
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
