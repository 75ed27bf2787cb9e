#pragma once

#include <pthread.h>

#include "storage/checked_mutex.h"

// On a function: the caller holds `mutex`, shared at least.
#define CARILLON_REQUIRES_SHARED(mutex) CARILLON_LOCK_ATTRIBUTE(requires_shared_capability(mutex))

namespace carillon {

// A read-write lock whose use Clang checks. A waiting writer goes before new readers, which could
// keep it out of a std::shared_mutex for ever. So no thread may take it twice, not even shared.
class CARILLON_LOCK_ATTRIBUTE(capability("mutex")) CheckedSharedMutex {
 public:
  CheckedSharedMutex() = default;
  ~CheckedSharedMutex() { pthread_rwlock_destroy(&lock_); }
  CheckedSharedMutex(const CheckedSharedMutex&) = delete;
  CheckedSharedMutex& operator=(const CheckedSharedMutex&) = delete;

  // False: a writer has it, or waits for it.
  bool TryLockShared() CARILLON_LOCK_ATTRIBUTE(try_acquire_shared_capability(true)) {
    return pthread_rwlock_tryrdlock(&lock_) == 0;
  }
  void UnlockShared() CARILLON_LOCK_ATTRIBUTE(release_shared_capability()) {
    pthread_rwlock_unlock(&lock_);
  }
  // Tells Clang that a callback runs under the lock. It checks nothing.
  void AssumeHeld() const CARILLON_LOCK_ATTRIBUTE(assert_shared_capability()) {}

 private:
  friend class SharedLock;
  friend class ExclusiveLock;
  pthread_rwlock_t lock_ = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
};

// Holds a CheckedSharedMutex as a reader until it is destroyed.
class CARILLON_LOCK_ATTRIBUTE(scoped_lockable) SharedLock {
 public:
  explicit SharedLock(CheckedSharedMutex* mutex)
      CARILLON_LOCK_ATTRIBUTE(acquire_shared_capability(mutex))
      : mutex_(mutex) {
    pthread_rwlock_rdlock(&mutex_->lock_);
  }
  ~SharedLock() CARILLON_LOCK_ATTRIBUTE(release_capability()) {
    pthread_rwlock_unlock(&mutex_->lock_);
  }
  SharedLock(const SharedLock&) = delete;
  SharedLock& operator=(const SharedLock&) = delete;

 private:
  CheckedSharedMutex* const mutex_;
};

// Holds a CheckedSharedMutex as its writer until it is destroyed.
class CARILLON_LOCK_ATTRIBUTE(scoped_lockable) ExclusiveLock {
 public:
  explicit ExclusiveLock(CheckedSharedMutex* mutex)
      CARILLON_LOCK_ATTRIBUTE(acquire_capability(mutex))
      : mutex_(mutex) {
    pthread_rwlock_wrlock(&mutex_->lock_);
  }
  ~ExclusiveLock() CARILLON_LOCK_ATTRIBUTE(release_capability()) {
    pthread_rwlock_unlock(&mutex_->lock_);
  }
  ExclusiveLock(const ExclusiveLock&) = delete;
  ExclusiveLock& operator=(const ExclusiveLock&) = delete;

 private:
  CheckedSharedMutex* const mutex_;
};

}  // namespace carillon
