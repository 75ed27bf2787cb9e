#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/coding.h"

namespace carillon {

// Writes a struct in Thrift's compact protocol, which Parquet uses for its headers and its footer.
// Pure. Requires: the ids of the fields ascend, by at most 15 each.
class ThriftStruct {
 public:
  enum Type : std::uint8_t {
    kTrue = 1,
    kFalse = 2,
    kInt32 = 5,
    kInt64 = 6,
    kBinary = 8,
    kList = 9,
    kStruct = 12,
  };

  ThriftStruct& Bool(int id, bool value) { return Field(id, value ? kTrue : kFalse, ""); }
  ThriftStruct& Int32(int id, std::uint64_t value) { return Field(id, kInt32, Number(value)); }
  ThriftStruct& Int64(int id, std::uint64_t value) { return Field(id, kInt64, Number(value)); }
  ThriftStruct& Binary(int id, ByteSpan value) { return Field(id, kBinary, Sized(value)); }
  ThriftStruct& Struct(int id, const ThriftStruct& value) {
    return Field(id, kStruct, value.End());
  }
  // Adds a list as the field `id`. Each of `elements` is already encoded: an integer by Number, a
  // string by Sized, or a struct by End.
  ThriftStruct& List(int id, Type type, const std::vector<Bytes>& elements) {
    constexpr std::size_t kLong = 15;
    Bytes list(1, static_cast<char>(std::min(elements.size(), kLong) << 4 | type));
    if (elements.size() >= kLong) PutVarint(&list, elements.size());
    for (const Bytes& element : elements) list += element;
    return Field(id, kList, list);
  }
  Bytes End() const { return bytes_ + '\0'; }

  // Encodes an integer as a zigzag varint. The value is never negative, so zigzag just doubles it.
  static Bytes Number(std::uint64_t value) {
    Bytes bytes;
    PutVarint(&bytes, value << 1);
    return bytes;
  }
  static Bytes Sized(ByteSpan value) {
    Bytes bytes;
    PutString(&bytes, value);
    return bytes;
  }

 private:
  ThriftStruct& Field(int id, Type type, ByteSpan value) {
    CHECK(id > last_id_ && id - last_id_ <= 15);
    bytes_.push_back(static_cast<char>((id - last_id_) << 4 | type));
    bytes_ += value;
    last_id_ = id;
    return *this;
  }

  Bytes bytes_;
  int last_id_ = 0;
};

}  // namespace carillon
