#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/status.h"

namespace carillon {

enum class StreamFormat : std::uint8_t { kGzip, kZlib, kBareDeflate, kZstd };

// The base-2 logarithm of the largest compression window that the `zstd` command accepts by
// default, which is 128 MiB.
inline constexpr int kZstdFileWindowLog = 27;

// Decompresses a stream piece by piece. Several gzip members or zstd frames in a row are one
// stream. The caller limits the output.
//
// Pure. Threads: one caller at a time. Memory: the window, which is 32 KiB except for zstd.
class Decompressor {
 public:
  // A zstd frame whose window is larger than 2^zstd_window_log bytes is an error.
  Decompressor(StreamFormat format, int zstd_window_log);
  ~Decompressor();

  // Begins another stream, also after an error. Keeps the memory.
  void Reset(StreamFormat format);

  // Consumes the front of `input`, writes up to `size` bytes to `to`, and returns their number.
  // 0: it needs more input, or a zlib or deflate stream has ended and `input` is what follows it.
  // DATA_LOSS: damaged input; the message is the library's reason. Requires: size > 0.
  StatusOr<std::size_t> Read(std::string_view* input, char* to, std::size_t size);

  // Whether the input so far ends exactly at the end of a gzip member, a zstd frame, or a zlib or
  // deflate stream, and Read has returned all of its output.
  bool is_complete() const { return is_complete_; }

 private:
  struct Contexts;
  StatusOr<std::size_t> Inflate(std::string_view* input, char* to, std::size_t size);
  StatusOr<std::size_t> DecompressZstd(std::string_view* input, char* to, std::size_t size);

  const std::unique_ptr<Contexts> contexts_;
  const int zstd_window_log_;
  StreamFormat format_ = StreamFormat::kGzip;
  bool is_complete_ = false;
};

}  // namespace carillon
