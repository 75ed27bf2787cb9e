"""What the tests of released data share."""

import glob
import json
import os

from harness import releases, support

HISTORY = ("--bucket", "history")
EVERYTHING = ("--from", 0)
MIGRATED_LEVEL = 10


def fields_of(old, new):
    """Of `new` only the fields that `old` has: a newer version may say more."""
    if isinstance(old, dict) and isinstance(new, dict):
        return {name: fields_of(old[name], new[name]) for name in old if name in new}
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [fields_of(*pair) for pair in zip(old, new)]
    return new


def files_in(directory):
    """The bytes and the time of the last change of each file, by its name."""
    files = {}
    for path in glob.glob(f"{directory}/**/*.*", recursive=True):
        with open(path, "rb") as file:
            files[os.path.basename(path)] = (file.read(), os.stat(path).st_ctime_ns)
    return files


class ReleaseTest(support.NodeTest):
    """Programs run under a clock that is moved to the release's day, so that nothing expires."""

    commit = None
    seconds_later = 0

    def setUp(self):
        super().setUp()
        self.now = releases.made(self.commit) + self.seconds_later
        self.live_at(self.now)

    def read(self, name):
        return releases.read(self.commit, name)

    def unpack(self, name):
        return releases.unpack(self.commit, name, self.root)

    def assert_is_migrated(self, endpoint):
        done = support.run_cli("--format", "json", "ring", "upgrade", endpoint=endpoint)
        self.assertGreaterEqual(json.loads(self.assert_done(done).stdout)["level"], MIGRATED_LEVEL)
