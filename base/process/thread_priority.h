#pragma once

namespace carillon {

// Sets the nice value, 1 to 19, of the calling thread for the rest of its life. Threads that it
// starts inherit the value.
void LowerThreadPriority(int nice);

// Whether the calling thread has called LowerThreadPriority. On a busy machine such a thread can
// lose the CPU for seconds, so it must not take over work that other threads wait for.
bool HasLowThreadPriority();

}  // namespace carillon
