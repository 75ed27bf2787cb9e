"""Destinations on a real S3 server, with and without versioning, and on a network share."""

import errno
import os
import subprocess
import unittest

from harness import backups, peers, preload, programs, shim, support
from harness.backups import past_hour, visits


class DestinationTest(backups.BackupTest):
    @unittest.skipUnless(peers.WEED, "no weed: tests/system/install_peers")
    def test_s3_does_what_a_directory_does(self):
        weed = peers.SeaweedFs(self)
        done = subprocess.run(
            [os.path.join(programs.UNIT_TESTS, "feed_services_destination_test"),
             "--gtest_filter=AnyDestinationTest.*"],
            env={**weed.environment, "HOME": self.root, "TEST_TMPDIR": self.root + "/",
                 "CARILLON_TEST_DESTINATION": "s3://logs/a b"},
            capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("pack", [os.path.basename(name) for name in weed.names()])

    @unittest.skipUnless(peers.WEED, "no weed: tests/system/install_peers")
    def test_prune_and_export_warn_that_versioning_keeps_deleted_events(self):
        node, weed = self.start(), peers.SeaweedFs(self)
        backup, export = (backups.S3Prefix(self, weed, name) for name in ("backup", "export"))
        self.load(node, visits(past_hour(2), 3))

        def warnings():
            self.back_up(node, backup)
            return ["versioning" in said for said in (
                self.run_on(None, backup, "backup prune", "--keep-deleted", 0),
                self.run_on(node, export, "export", "--from", past_hour(2), "--to", past_hour(1)))]

        warnings()
        self.delete(node, "--where", "user = 'ann'")
        self.assertEqual(warnings(), [False, False])
        weed.enable_versioning()
        self.delete(node, "--where", "user = 'bob'")
        self.assertEqual(warnings(), [True, True])

    @unittest.skipIf(shim.WHY_NOT, shim.WHY_NOT)
    def test_a_share_need_not_sync_directories_but_must_not_fail_to(self):
        node, library = self.start(), preload.build(self.root, "share_shim.c")
        self.load(node, visits(past_hour(2), 3))
        for error, code in ((errno.EINVAL, 0), (errno.ENOTSUP, 0), (errno.EROFS, 1)):
            share = self.directory_destination(f"share{error}")
            share.environment = {"LD_PRELOAD": library, "CARILLON_SHIM_ERRNO": str(error)}
            self.assertIn("cannot sync" if code else "saved 12 events",
                          self.run_on(node, share, "backup", "--once", code=code))


if __name__ == "__main__":
    support.main()
