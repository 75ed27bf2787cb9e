"""`carillon sql --backup` answers as the cluster does."""

import unittest

from harness import backups, peers, support

FIRST = backups.past_hour(5)
QUERIES = (
    "SELECT type, event.user, count(*), sum(n), max(time) FROM events GROUP BY 1, 2 ORDER BY 1, 2",
    f"SELECT n FROM events WHERE epoch BETWEEN {FIRST + 9} AND {FIRST + 70} AND type = 'API' "
    "ORDER BY time DESC",
    "SELECT count(*) FROM events a JOIN (SELECT max(n) m FROM events) b ON a.n = b.m",
    "SELECT 1")


@unittest.skipUnless(peers.WEED, "no SeaweedFS: tests/system/install_peers")
class SqlBackupTest(backups.BackupTest):
    def test_with_dictionaries_and_deletions_and_not_without_a_pack(self):
        node = self.start()
        self.load(node, backups.visits(FIRST, 3000, step=2), dictionaries="on")
        places = (self.directory_destination(), backups.S3Prefix(self, peers.SeaweedFs(self), "b"))
        for backup in places:
            self.back_up(node, backup)
        self.delete(node, "--where", "n % 100 = 7")
        for backup in places:
            self.back_up(node, backup)

            def ask(sql, code=0, backup=backup):
                return self.run_on(None, backup, "sql --backup", "--as", "csv", sql, code=code)

            for sql in QUERIES:
                self.assertEqual(ask(sql), node.output("sql", "--as", "csv", "--all", sql).decode())
            self.assertIn("has the field usr", ask("SELECT count(usr) FROM events"))
            self.assertIn("no bucket 'web'", ask("SELECT count(*) FROM web", code=1))
            pack = backup.names("packs/events")[0]
            backup.remove(pack)
            self.assertIn(pack + ": missing", ask(QUERIES[0], code=1))


if __name__ == "__main__":
    support.main()
