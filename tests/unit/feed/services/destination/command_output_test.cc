#include "feed/services/destination/command_output.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

constexpr CommandLimits kGenerous{.timeout = std::chrono::minutes(5), .max_bytes = 200'000};

std::string OutputOrError(const std::string& command, const CommandLimits& limits = kGenerous) {
  const StatusOr<std::string> output = CommandOutput(command, limits);
  return output.ok() ? *output : std::string(Message(output.status()));
}

TEST(CommandOutputTest, ReturnsTheOutputOfASuccess) {
  EXPECT_EQ(OutputOrError("echo a; echo b"), "a\nb\n");
  EXPECT_EQ(OutputOrError("head -c 200000 /dev/zero").size(), 200'000U);
  EXPECT_EQ(OutputOrError("echo a; exit 1"), "'echo a; exit 1' failed");
}

TEST(CommandOutputTest, EachLimitEndsTheCommand) {
  EXPECT_EQ(OutputOrError("yes"), "'yes' printed more than 200000 bytes");
  EXPECT_EQ(OutputOrError("sleep 9999", {.timeout = std::chrono::milliseconds(20)}),
            "'sleep 9999' did not finish within 1 s");
  const std::atomic<bool> is_stopping = true;
  EXPECT_EQ(
      OutputOrError("sleep 9999", {.timeout = kGenerous.timeout, .is_stopping = &is_stopping}),
      "'sleep 9999' was stopped");
}

}  // namespace
}  // namespace carillon
