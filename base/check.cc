#include "base/check.h"

#include <cstdlib>

#include <fmt/format.h>

#include "base/process/log_output.h"

namespace carillon {

void CheckFailed(const char* condition, const char* file, int line) noexcept {
  PrintAfterLog(fmt::format("{}:{}: CHECK failed: {}\n", file, line, condition));
  FlushLog();
  std::abort();
}

}  // namespace carillon
