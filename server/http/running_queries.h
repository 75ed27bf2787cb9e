#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>

namespace carillon {

// The ids that clients have given to their unanswered queries. With them, a client that hears
// nothing can tell a long query from a dead connection. Create it with make_shared. Threads: any.
class RunningQueries : public std::enable_shared_from_this<RunningQueries> {
 public:
  // The query counts as running until the last copy of the result is gone.
  std::shared_ptr<const void> Add(const std::string& id) {
    const std::lock_guard lock(mutex_);
    const auto entry = ids_.insert(id);
    return {&*entry, [self = shared_from_this(), entry](const void*) {
              const std::lock_guard again(self->mutex_);
              self->ids_.erase(entry);
            }};
  }

  bool Contains(const std::string& id) const {
    const std::lock_guard lock(mutex_);
    return ids_.contains(id);
  }

 private:
  mutable std::mutex mutex_;
  std::multiset<std::string> ids_;
};

}  // namespace carillon
