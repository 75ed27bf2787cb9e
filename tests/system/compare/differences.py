"""Runs a release beside this build, and sorts their differences by the list in accepted.toml."""

import collections
import json
import pathlib
import re
import sys
import tomllib

from harness import releases, support

LIST = pathlib.Path(__file__).with_name("accepted.toml")


def run_tour(test, script, tour):
    """Returns the JSON that a tour writes with the release's programs, and with this build's."""
    outputs = [pathlib.Path(test.root, name) for name in ("old.json", "new.json")]
    versions = (releases.programs(releases.UPGRADE_FROM), support.BINARIES)
    runs = [test.spawn(sys.executable, script, tour, output, environment={"CARILLON_BIN": programs})
            for programs, output in zip(versions, outputs)]
    test.assertEqual([run.wait() for run in runs], [0, 0], "the old and the new tour")
    return [json.loads(output.read_bytes()) for output in outputs]


def reason_for(section, text):
    """The reason of the first entry of `section` that matches `text`, or None."""
    for entry in tomllib.loads(LIST.read_text("utf-8")).get(section, []):
        applies = entry.get("release") in (None, releases.UPGRADE_FROM)
        if applies and re.match(entry["match"], text):
            return entry.get("unseen") or f"UPGRADING lists {entry['row']}"
    return None


def unaccepted(section, differences):
    """Returns the differences that are not listed, and prints how many of the others there are."""
    by_reason = collections.defaultdict(list)
    for difference in sorted(differences):
        by_reason[reason_for(section, difference)].append(difference)
    left = by_reason.pop(None, [])
    for reason, accepted in by_reason.items():
        print(f"ACCEPTED ({len(accepted)}): {reason}", flush=True)
    return left


def check(section, differences):
    """Fails with all differences that are not listed."""
    if left := unaccepted(section, differences):
        title = f"{len(left)} differences from {releases.UPGRADE_FROM} are not in {LIST.name}:"
        raise AssertionError("\n".join([title, *left]))
