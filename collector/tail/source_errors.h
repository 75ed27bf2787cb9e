#pragma once

#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace carillon {

// Why a source of the agent cannot be read now, as sentences that name the source and the reason.
// Threads: any, at once.
class SourceErrors {
 public:
  void Set(std::vector<std::string> errors) {
    const std::lock_guard lock(mutex_);
    errors_ = std::move(errors);
  }
  std::vector<std::string> Get() const {
    const std::lock_guard lock(mutex_);
    return errors_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> errors_;
};

}  // namespace carillon
