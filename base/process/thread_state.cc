#include "base/process/thread_state.h"

#include <unistd.h>

#include <fstream>
#include <string>

namespace carillon {

int OwnThreadId() {
  thread_local const int id = ::gettid();
  return id;
}

bool IsThreadRunnable(int thread_id) {
  std::ifstream file("/proc/self/task/" + std::to_string(thread_id) + "/stat");
  std::string line;  // "ID (NAME) STATE ..."
  std::getline(file, line);
  const std::size_t name_end = line.rfind(')');
  return name_end != std::string::npos && line.compare(name_end, 3, ") R") == 0;
}

}  // namespace carillon
