"""SQL that needs a newer release is stored only after the upgrade to that release."""

from harness import releases, support

HOURS = "SELECT date_trunc('hour', time) AS t, count(*) AS n FROM events WHERE {} GROUP BY t"
RECENT = "SELECT count(*) AS n FROM events WHERE time > '-1h' AND {}"


def commands(name, condition):
    return (("view", "create", name, HOURS.format(condition)),
            ("alert", "create", name, RECENT.format(condition)),
            ("delete", "--from", "-1h", "--to", "now", "--where", condition, "--yes"))


class SqlVersionTest(support.NodeTest):
    def test_only_a_new_column_waits_for_the_end_of_the_upgrade(self):
        node = self.start(releases.unpack("24b66b96", "node", self.root))
        for command in commands("words", "message LIKE '%_level as JSON%' AND m::jsonb ? 'a'"):
            self.assert_done(node.cli(*command))
        for command in commands("levels", "_level = 'fatal'"):
            refused = self.assert_done(node.cli(*command), 1)
            self.assertIn(b"version 0.6, which needs a finished upgrade", refused.stderr)
        node.output("ring", "upgrade", "--finish")
        for command in commands("levels", "_level = 'fatal'"):
            self.assert_done(node.cli(*command))
        self.assertNotIn(b"arillon 0.", node.output("alert", "show", "levels"))


if __name__ == "__main__":
    support.main()
