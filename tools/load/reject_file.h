#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace carillon {

// Keeps what could not be loaded, as it came, a line each: made right, it can be loaded again.
// The file is made, or emptied unless `keeps`, with the first of them. Threads: one caller at a
// time.
class RejectFile {
 public:
  explicit RejectFile(std::string path, bool keeps = false)
      : path_(std::move(path)), keeps_(keeps), file_(nullptr, &std::fclose) {}

  // For an input without an end: a regular file that has reached `bytes` is renamed to PATH.1,
  // which it replaces, and a new one begins.
  void RotateAt(std::uint64_t bytes) { max_bytes_ = bytes; }

  // UNAVAILABLE: cannot be written.
  Status Add(std::string_view source);
  // Writes out what is buffered. Close reports a failure.
  void Flush();
  // Writes out what is buffered. UNAVAILABLE: cannot be written.
  Status Close();

  const std::string& path() const { return path_; }
  std::uint64_t count() const { return count_; }
  std::uint64_t rotations() const { return rotations_; }

 private:
  Status Failed() const;
  Status Rotate();
  const std::string path_;
  const bool keeps_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_;
  std::uint64_t count_ = 0;
  std::uint64_t bytes_ = 0;      // since the last rotation
  std::uint64_t max_bytes_ = 0;  // 0: no limit
  std::uint64_t rotations_ = 0;
};

// "<file name of `input`>.rejects", "stdin.rejects" for "-".
std::string DefaultRejectPath(std::string_view input);

}  // namespace carillon
