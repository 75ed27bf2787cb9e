#include "tools/carillon/piped_command.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

// The input is more than a pipe holds. `signal_writer NAME` signals the process that writes it.
Status RunOnLargeInput(const std::string& command) {
  constexpr char kFunctions[] = R"sh(
      signal_writer() {
        for pid in $(cat /proc/$PPID/task/$PPID/children); do
          if [ /proc/$pid/fd/1 -ef /dev/stdin ]; then kill -$1 $pid; return; fi
        done
        exit 9
      }
  )sh";
  return RunPipedCommand(kFunctions + command, std::string(3'000'000, 'x'));
}

TEST(PipedCommandTest, TheCommandReadsAllFromAPipe) {
  EXPECT_EQ(RunPipedCommand("test -p /dev/stdin && test $(cat /dev/stdin) = x", "x"), OkStatus());
  EXPECT_EQ(RunOnLargeInput("wait; test -p /dev/stdin && test $(wc -c) = 3000000"), OkStatus());
}

TEST(PipedCommandTest, TheExitCodeCountsAlthoughInputIsUnread) {
  EXPECT_EQ(RunOnLargeInput("true"), OkStatus());
  EXPECT_EQ(RunOnLargeInput("exit 7"), Unavailable("the command exited with 7"));
  EXPECT_EQ(RunOnLargeInput("kill -9 $$"), Unavailable("the command was ended by signal 9"));
}

TEST(PipedCommandTest, AStopOfTheServiceLeavesTheInputComplete) {
  EXPECT_EQ(RunOnLargeInput("signal_writer TERM; test $(wc -c) = 3000000"), OkStatus());
}

TEST(PipedCommandTest, AnIncompleteInputIsAnError) {
  EXPECT_EQ(RunOnLargeInput("signal_writer KILL; cat >/dev/null"),
            Unavailable("the input of the command was incomplete"));
}

}  // namespace
}  // namespace carillon
