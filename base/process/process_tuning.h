#pragma once

#include <cstdint>

namespace carillon {

// What every program of this project asks of its libraries, once, at the beginning of main:
//
// * of the allocator, to keep freed memory: values of 100 KB come and go by the thousand, and
//   giving each back to the system costs a fifth of a node's CPU. Up to 128 MiB a heap may stay
//   with the process; as many heaps as there are cores.
// * of absl::Mutex, on which gRPC stands, not to look for lock cycles: Debian builds it to look at
//   each Lock.
void TuneProcess();

// Returns the free pages of all heaps to the system, except those at the top of a thread's heap.
// Threads: any; others wait for the heap meanwhile. Cost: O(free blocks).
void ReleaseFreeMemory();

// Raises how many descriptors the process may have open as far as it may, and returns how many.
std::uint64_t RaiseDescriptorLimit();

}  // namespace carillon
