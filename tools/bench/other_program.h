#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace carillon {

struct ProgramResult {
  std::string output;
  double cpu_seconds = 0;
};

// Whether `name` is a program on PATH.
bool IsOnPath(const std::string& name);

// A child process with pipes to its standard input and output. The destructor kills a process that
// has not finished. Threads: one caller at a time.
class OtherProgram {
 public:
  // Looks up the first argument on PATH. The program's errors are appended to the file `log`, if
  // one is given. UNAVAILABLE: the program cannot be started.
  static StatusOr<std::unique_ptr<OtherProgram>> Start(std::vector<std::string> arguments,
                                                       const std::string& log);
  ~OtherProgram();

  // Writes `input`, and returns what the program prints before `end`. UNAVAILABLE: the program has
  // ended; the message has the end of its log.
  StatusOr<std::string> Ask(std::string_view input, std::string_view end);
  // Closes the program's standard input, and waits for it to exit. UNAVAILABLE: the program failed;
  // the message has the end of its log.
  StatusOr<ProgramResult> Finish();

  int pid() const { return pid_; }

 private:
  OtherProgram() = default;
  bool ReadMore(std::string* text) const;
  Status Failure() const;

  std::string name_;
  std::string log_;
  int pid_ = 0;
  int input_ = -1;
  int output_ = -1;
};

// Runs a program to its end, and returns its output and CPU time.
StatusOr<ProgramResult> RunProgram(const std::vector<std::string>& arguments,
                                   const std::string& log);

}  // namespace carillon
