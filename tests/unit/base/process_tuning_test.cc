#include "base/process/process_tuning.h"

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace carillon {
namespace {

// Lets a thread fill and free a large block, releases free memory, and returns how many bytes of
// the block are still resident.
std::size_t ResidentBytesOfFreedBlock() {
  constexpr std::size_t kBlockBytes = std::size_t{20} << 20;
  TuneProcess();
  char* volatile block = nullptr;
  std::thread([&] {
    std::vector<char> bytes(kBlockBytes, 'x');
    block = bytes.data();
  }).join();
  ReleaseFreeMemory();
  ReleaseHeapTops();
  const auto page = static_cast<std::size_t>(::getpagesize());
  char* const first = block - reinterpret_cast<std::uintptr_t>(block) % page;
  std::size_t resident = 0;
  for (std::size_t offset = 0; offset < kBlockBytes; offset += page) {
    unsigned char state = 0;
    if (::mincore(first + offset, page, &state) == 0 && (state & 1) != 0) resident += page;
  }
  return resident;
}

TEST(ProcessTuningTest, ReleasesTheWholeTopOfAThreadsHeap) {
  if (::mallinfo2().arena == 0) GTEST_SKIP() << "a sanitizer has replaced glibc's allocator";
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, whose heaps are unused
  EXPECT_EXIT(std::_Exit(ResidentBytesOfFreedBlock() < (256 << 10) ? 0 : 1),
              testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace carillon
