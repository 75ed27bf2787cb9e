#pragma once

namespace carillon {

// The kernel's id of the calling thread. Cost: a system call, once in each thread.
int OwnThreadId();

// Whether a thread of this process runs, or waits only for a processor. False: it sleeps, waits for
// a disk, or /proc does not say. Cost: reads a file of /proc.
bool IsThreadRunnable(int thread_id);

}  // namespace carillon
