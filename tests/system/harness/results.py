"""Runs the tests of a file, and prints the lines that tests/system/run_files reads.

    SKIPPED TEST: REASON                        for each skipped test
    counts: N passed, N failed, N skipped       the last line
"""

import sys
import time
import unittest


class CountingResult(unittest.TextTestResult):
    """Counts the tests that passed, and prints how long each one took."""

    passed = 0
    began = 0.0

    def startTest(self, test):
        self.began = time.monotonic()
        super().startTest(test)

    def addSuccess(self, test):
        self.passed += 1
        self.stream.write(f"[{time.monotonic() - self.began:.1f} s] ")
        super().addSuccess(test)


class CountingRunner(unittest.TextTestRunner):
    resultclass = CountingResult


def run_tests():
    """Runs the tests of the main module, and exits with 1 if one failed."""
    result = unittest.main(verbosity=2, testRunner=CountingRunner, exit=False).result
    # A test counts once, also if several of its subtests or cleanups fail.
    failed = {getattr(test, "test_case", test).id() for test, _ in result.failures + result.errors}
    failed.update(test.id() for test in result.unexpectedSuccesses)
    for test, reason in result.skipped:
        print(f"SKIPPED {test.id().removeprefix('__main__.')}: {reason}")
    print(f"counts: {result.passed} passed, {len(failed)} failed, {len(result.skipped)} skipped")
    sys.exit(1 if failed else 0)
