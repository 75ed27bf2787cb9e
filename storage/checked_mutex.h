#pragma once

#include <mutex>

// A mutex whose use Clang checks (-Wthread-safety). The standard library's has no annotations.
#ifdef __clang__
#define CARILLON_LOCK_ATTRIBUTE(attribute) __attribute__((attribute))
#else
#define CARILLON_LOCK_ATTRIBUTE(attribute)
#endif

// On a member: only the holder of `mutex` may use it.
#define CARILLON_GUARDED_BY(mutex) CARILLON_LOCK_ATTRIBUTE(guarded_by(mutex))

namespace carillon {

class CARILLON_LOCK_ATTRIBUTE(capability("mutex")) CheckedMutex {
 private:
  friend class CheckedLock;
  std::mutex mutex_;
};

// Holds a CheckedMutex until it is destroyed.
class CARILLON_LOCK_ATTRIBUTE(scoped_lockable) CheckedLock {
 public:
  explicit CheckedLock(CheckedMutex* mutex) CARILLON_LOCK_ATTRIBUTE(acquire_capability(mutex))
      : mutex_(mutex) {
    mutex_->mutex_.lock();
  }
  ~CheckedLock() CARILLON_LOCK_ATTRIBUTE(release_capability()) { mutex_->mutex_.unlock(); }
  CheckedLock(const CheckedLock&) = delete;
  CheckedLock& operator=(const CheckedLock&) = delete;

 private:
  CheckedMutex* const mutex_;
};

}  // namespace carillon
