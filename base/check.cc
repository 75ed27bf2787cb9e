#include "base/check.h"

#include <atomic>
#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>

namespace carillon {
namespace {

void PrintToStandardError(const char* line) {
  (void)std::fputs(line, stderr);
  (void)std::fflush(stderr);
}

std::atomic<void (*)(const char*)> print_failed_check = PrintToStandardError;

}  // namespace

void CheckFailed(const char* condition, const char* file, int line) noexcept {
  print_failed_check.load()(
      fmt::format("{}:{}: CHECK failed: {}\n", file, line, condition).c_str());
  std::abort();
}

void PrintFailedChecksWith(void (*print)(const char* line)) {
  print_failed_check = print;
}

}  // namespace carillon
