"""The releases in tests/data/released, and the queries that their `full` nodes answer.

tests/data/released/README.md describes the files.
"""

import json
import os
import subprocess
import sys

from harness import support

DATA = os.path.join(support.REPOSITORY, "tests", "data", "released")
FIRST = "3b61c2c"  # 0.1.0: it has no `full` node, installed headers, or configuration examples

HOOK_URL = "http://127.0.0.1:27499/"
FULL_QUERIES = (
    "SELECT type, page, count(*), sum(ms) FROM history GROUP BY 1, 2 ORDER BY 1, 2",
    "SELECT count(*) AS deleted FROM history WHERE visitor = 'v5'",
    "SELECT t, page, n, visitors, p50 FROM pages ORDER BY t, page",
)


def path(commit, *names):
    return os.path.join(DATA, commit, *names)


def read(commit, *names):
    """The bytes of a file; a .zst file is decompressed."""
    if names[-1].endswith(".zst"):
        return subprocess.check_output(["zstd", "-dc", path(commit, *names)])
    with open(path(commit, *names), "rb") as file:
        return file.read()


def made(commit):
    """When the release's data was written, in epoch seconds."""
    return int(read(commit, "made"))


ALL = sorted((entry.name for entry in os.scandir(DATA) if entry.is_dir()), key=made)
NEWEST = ALL[-1]
AFTER_FIRST = [commit for commit in ALL if commit != FIRST]


def for_each(commits):
    """Replaces a test class by one subclass per release, with the release in `commit`."""
    def replace(base):
        for commit in commits:
            name = f"{base.__name__}_{commit}"
            subclass = type(name, (base,), {"commit": commit, "__module__": base.__module__})
            setattr(sys.modules[base.__module__], name, subclass)
    return replace


def full_answers(output_of):
    """The text of full-answers.txt. `output_of(*arguments)` runs `carillon` as the admin."""
    text = "".join(output_of("sql", "--all", "--as", "csv", sql).decode() for sql in FULL_QUERIES)
    again = output_of("--bucket", "history", "consume", "billing", "--for", 6).splitlines()
    text += f"events that the group gets again: {len(again)}\n"
    for noun in ("view", "hook", "user"):
        listed = json_list(output_of("--format", "json", noun, "list"))
        text += "".join(f"{noun} {one['name']}\n" for one in listed)
    return text


def json_list(printed):
    """Some `list` commands print one JSON array, and others one object per line."""
    values = [json.loads(line) for line in printed.splitlines()]
    return values[0] if len(values) == 1 and isinstance(values[0], list) else values
