"""Released command lines take no advice for a failure, and no failure for advice."""

from harness import problem_kinds, releases, support
from integration.problem_kinds_test import NodeWithProblem

FIRST_WITH_ADVICE = 5  # the minor version
ADVICE_OF_0_9 = ("agent_stuck", "handshakes_fail", "loss", "restarting", "watermark_stands",
                 "writer_behind")


@releases.for_each(releases.ALL[FIRST_WITH_ADVICE - 1:])
class ReleasedCommandLineTest(support.NodeTest):
    commit = None

    def test_each_kind_has_the_exit_code_of_its_row(self):
        node = NodeWithProblem(self)
        minor = releases.ALL.index(self.commit) + 1
        for kind in problem_kinds.read():
            code, summary, is_listed = node.status(kind,
                                                   f"{releases.programs(self.commit)}/carillon")
            self.assertEqual(code, 0 if kind.is_advice else 3, kind)
            self.assertEqual(is_listed, not kind.is_advice or kind.advice_since <= minor, kind)
            wanted = kind.summary if is_listed else "all is well"
            if (minor, kind.name) == (7, "follower_waits"):  # that command line's own rule
                wanted = "the nodes are well"
            if minor == 8 and kind.name in ADVICE_OF_0_9:  # it lists them, but has no verdict
                wanted = "all is well"
            self.assertEqual(summary, wanted, kind)


if __name__ == "__main__":
    support.main()
