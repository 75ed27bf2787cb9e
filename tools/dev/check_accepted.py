#!/usr/bin/env python3
"""Checks that each accepted difference from a release names its row among that release's breaks in
UPGRADING, or says why no program can see it.

Run it in the top directory. It prints each faulty entry, and exits with 1 if there is one.
"""
import re
import sys
import tomllib
from pathlib import Path

ACCEPTED = Path("tests/system/compare/accepted.toml")
UPGRADING = Path("docs/operating/UPGRADING.md")
RELEASES = Path("tests/data/released/README.md")


def breaks_of(version: str) -> list[str]:
    """The first cells of the rows under "From VERSION"."""
    section = UPGRADING.read_text("utf-8").partition(f"\n### From {version}\n")[2].split("\n#")[0]
    return re.findall(r"^\| (.*?) \|", section, re.MULTILINE)[1:]


def fault_of(entry: dict[str, str], versions: dict[str, str]) -> str | None:
    if unknown := entry.keys() - {"match", "release", "row", "unseen"}:
        return f"unknown key `{min(unknown)}`; give `row` or `unseen`"
    if bool(entry.get("row")) == bool(entry.get("unseen")):
        return "give either its `row` of UPGRADING, or why it is `unseen` by programs"
    version = versions.get(entry.get("release", ""))
    if version is None and entry.keys() & {"row", "release"}:
        return f"`release` must be a commit of {RELEASES}"
    if version and entry.get("row"):
        rows = sum(cell.startswith(entry["row"]) for cell in breaks_of(version))
        if rows != 1:
            return f"{rows} rows under 'From {version}' in {UPGRADING} begin with '{entry['row']}'"
    return None


def main() -> int:
    versions = dict(re.findall(r"^\| `(\w+)` \| ([\d.]+) \|$", RELEASES.read_text("utf-8"),
                               re.MULTILINE))
    faults = [f"{ACCEPTED}: [[{section}]] {entry.get('match')}: {fault}"
              for section, entries in tomllib.loads(ACCEPTED.read_text("utf-8")).items()
              for entry in entries if (fault := fault_of(entry, versions))]
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
