"""Ranges, lists, and conditional writes on a real S3 server."""

import os
import subprocess
import unittest

from harness import peers, support


class DestinationTest(support.NodeTest):
    @unittest.skipUnless(peers.WEED, "no weed: tests/system/install_peers")
    def test_s3_does_what_a_directory_does(self):
        weed = peers.SeaweedFs(self)
        done = subprocess.run(
            [os.path.join(support.BINARIES, "feed_destination_test"),
             "--gtest_filter=AnyDestinationTest.*"],
            env={**weed.environment, "HOME": self.root, "TEST_TMPDIR": self.root + "/",
                 "CARILLON_TEST_DESTINATION": "s3://logs/a b"},
            capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("pack", [os.path.basename(name) for name in weed.names()])


if __name__ == "__main__":
    support.main()
