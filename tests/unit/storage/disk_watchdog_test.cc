#include "storage/disk_watchdog.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>

namespace carillon {
namespace {

// A thread that sleeps in a call for as long as this object lives.
class HangingCall {
 public:
  explicit HangingCall(const char* path)
      : thread_([this, path] {
          const WatchedCall call("sync", path);
          end_.get_future().wait();
        }) {}
  ~HangingCall() { end_.set_value(); }

 private:
  std::promise<void> end_;
  std::jthread thread_;
};

TEST(DiskWatchdogTest, NamesTheDirectoryAndTheCallUntilItEnds) {
  DiskWatchdog watchdog({"/data1", "/data10/"});
  {
    const HangingCall call("/data10/segments/7");
    while (watchdog.Sample() < DiskStall::kSuspectAfter) std::this_thread::yield();
    const std::vector<DiskStall> stalls = watchdog.stalls();
    ASSERT_EQ(stalls.size(), 1u);
    EXPECT_EQ(stalls[0].directory, "/data10/");
    EXPECT_EQ(stalls[0].call, "sync of segments/7");
  }
  for (int i = 0; i < 3; ++i) EXPECT_EQ(watchdog.Sample(), Duration::zero());
  EXPECT_TRUE(watchdog.stalls().empty());
}

TEST(DiskWatchdogTest, DoesNotBlameTheDiskForARunnableThread) {
  DiskWatchdog watchdog({"/data"});
  const WatchedCall call("read", "/data/file");
  for (int i = 0; i < 20; ++i) EXPECT_EQ(watchdog.Sample(), Duration::zero());
  EXPECT_TRUE(watchdog.stalls().empty());
}

}  // namespace
}  // namespace carillon
