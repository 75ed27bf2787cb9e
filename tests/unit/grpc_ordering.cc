// Linked into tests under the thread sanitizer, and only there.
//
// Debian's gRPC and Abseil are not instrumented, so the sanitizer does not see that they order what
// they pass between threads. It would report a race in every callback. These functions stand in
// front of the libraries' own, and tell it of their locks and of their completion queues.

#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

#include <absl/synchronization/mutex.h>
#include <grpc/grpc.h>
#include <grpc/support/sync.h>

namespace {

// The library's function with the name of the one that calls this.
template <typename Function>
[[gnu::noinline]] Function* LibraryFunction() {
  Dl_info caller{};
  ::dladdr(__builtin_return_address(0), &caller);
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, caller.dli_sname));
}

grpc_event Completed(grpc_event event) {
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(event.tag);
  return event;
}

}  // namespace

grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t nops, void* tag,
                                      void* reserved) {
  static auto* const real = LibraryFunction<decltype(grpc_call_start_batch)>();
  __tsan_release(tag);
  return real(call, ops, nops, tag, reserved);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline,
                                      void* reserved) {
  static auto* const real = LibraryFunction<decltype(grpc_completion_queue_next)>();
  return Completed(real(cq, deadline, reserved));
}

void gpr_mu_lock(gpr_mu* mu) {
  static auto* const real = LibraryFunction<void(gpr_mu*)>();
  real(mu);
  __tsan_acquire(mu);
}

void gpr_mu_unlock(gpr_mu* mu) {
  static auto* const real = LibraryFunction<void(gpr_mu*)>();
  __tsan_release(mu);
  real(mu);
}

int gpr_cv_wait(gpr_cv* cv, gpr_mu* mu, gpr_timespec abs_deadline) {
  static auto* const real = LibraryFunction<decltype(gpr_cv_wait)>();
  __tsan_release(mu);
  const int timed_out = real(cv, mu, abs_deadline);
  __tsan_acquire(mu);
  return timed_out;
}

void absl::Mutex::Lock() {
  static auto* const real = LibraryFunction<void(Mutex*)>();
  real(this);
  __tsan_acquire(this);
}

void absl::Mutex::Unlock() {
  static auto* const real = LibraryFunction<void(Mutex*)>();
  __tsan_release(this);
  real(this);
}

void absl::CondVar::Wait(Mutex* mu) {
  static auto* const real = LibraryFunction<void(CondVar*, Mutex*)>();
  __tsan_release(mu);
  real(this, mu);
  __tsan_acquire(mu);
}
