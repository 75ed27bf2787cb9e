#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes.h"
#include "query/values/value.h"

namespace carillon::sql {

// Appends values to a buffer in the binary form of Encode (value.h), with inlined code for
// integers, times, and strings. It is for loops over many rows. Pure; one caller at a time.
class ValueWriter {
 public:
  [[gnu::always_inline]] void Append(const Value& value) {
    if (value.kind == Kind::kInteger || value.kind == Kind::kTime) {
      char* const to = Extend(1 + sizeof value.integer);
      to[0] = static_cast<char>(value.kind);
      std::memcpy(to + 1, &value.integer, sizeof value.integer);
    } else if (value.kind == Kind::kText && value.text.size() < kLongText) {
      AppendShortText(value.text);
    } else {
      AppendOther(value);
    }
  }
  void Clear() { size_ = 0; }

  // Valid until the next Append.
  std::string_view bytes() const { return {buffer_.data(), size_}; }

 private:
  static constexpr std::size_t kLongText = 1 << 14;  // its size is a varint of three bytes

  char* Extend(std::size_t bytes) {
    size_ += bytes;
    if (size_ > buffer_.size()) buffer_.resize(2 * size_);
    return buffer_.data() + size_ - bytes;
  }
  void AppendOther(Value value) {
    other_.clear();
    Encode(value, &other_);
    other_.copy(Extend(other_.size()), other_.size());
  }
  void AppendShortText(std::string_view text) {
    const std::size_t head = text.size() < 0x80 ? 2 : 3;
    char* const to = Extend(head + text.size());
    to[0] = static_cast<char>(Kind::kText);
    to[1] = static_cast<char>(head == 2 ? text.size() : text.size() | 0x80);
    if (head == 3) to[2] = static_cast<char>(text.size() >> 7);
    if (!text.empty()) std::memcpy(to + head, text.data(), text.size());
  }

  Bytes buffer_;
  std::size_t size_ = 0;  // of the used part of buffer_
  Bytes other_;
};

}  // namespace carillon::sql
