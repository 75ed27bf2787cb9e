#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"
#include "base/status.h"

// Writes the few small protobuf messages that clients get as responses. Pure.
namespace carillon {

inline void PutField(unsigned number, std::string_view bytes, Bytes* out) {
  PutVarint(out, number << 3 | 2);
  PutString(out, bytes);
}

inline void PutField(unsigned number, std::uint64_t value, Bytes* out) {
  PutVarint(out, number << 3);
  PutVarint(out, value);
}

// google.rpc.Status{code=1, message=2}.
inline Bytes RpcStatusOf(const Status& status) {
  Bytes bytes;
  PutField(1, static_cast<std::uint64_t>(status.code()), &bytes);
  PutField(2, Message(status), &bytes);
  return bytes;
}

}  // namespace carillon
