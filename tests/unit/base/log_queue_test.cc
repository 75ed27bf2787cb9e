#include "base/process/log_queue.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <future>

#include <gmock/gmock.h>

#include "base/check.h"
#include "base/process/log.h"

namespace carillon {
namespace {

std::string ReadToEnd(int descriptor) {
  std::string text;
  std::array<char, 4096> block{};
  for (ssize_t size = 0; (size = ::read(descriptor, block.data(), block.size())) > 0;) {
    text.append(block.data(), static_cast<std::size_t>(size));
  }
  return text;
}

TEST(LogQueueTest, AnUnreadPipeBlocksNobodyAndEveryLostLineIsCounted) {
  constexpr std::uint64_t kLines = 5000;
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  std::future<std::string> read;
  std::uint64_t dropped = 0;
  std::uint64_t noticed = 0;
  {
    LogQueue queue(ends[1], [&](std::uint64_t lines) {
      noticed += lines;
      return std::string("dropped\n");
    });
    for (std::uint64_t i = 0; i < kLines; ++i) queue.Add(fmt::format("#{:0999}\n", i));
    EXPECT_FALSE(queue.Flush(Duration::zero()));
    dropped = queue.dropped();
    read = std::async(std::launch::async, ReadToEnd, ends[0]);
  }
  ::close(ends[1]);
  const std::string text = read.get();
  ::close(ends[0]);
  EXPECT_GT(dropped, 0u);
  EXPECT_EQ(noticed, dropped);
  EXPECT_EQ(std::ranges::count(text, '#'), kLines - dropped);
  EXPECT_LT(text.size(), 3 * LogQueue::kMaxBytes);
  EXPECT_TRUE(text.ends_with("\ndropped\n"));
}

TEST(LogQueueDeathTest, ACrashPrintsTheLastLines) {
  const auto log = [] {
    StartLogging({});
    for (int i = 0; i < 1000; ++i) LogInfo("line {}", i);
  };
  EXPECT_DEATH((log(), std::raise(SIGABRT)), "line 999\n");
  EXPECT_DEATH((log(), CheckFailed("no", "here", 1)), "line 999\nhere:1: CHECK failed: no");
}

}  // namespace
}  // namespace carillon
