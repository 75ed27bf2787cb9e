#pragma once

#include "base/coding.h"
#include "base/model/bucket.h"

// BucketProperties::log_columns, as the cluster state and backups store them. Pure.
namespace carillon {

inline void PutLogColumns(Bytes* out, const LogColumnDefinitions& definitions) {
  PutVarint(out, definitions.size());
  for (const auto& [name, expression] : definitions) {
    PutString(out, name);
    PutString(out, expression);
  }
}

// The caller checks whether `decoder` has failed.
inline LogColumnDefinitions TakeLogColumns(Decoder* decoder) {
  LogColumnDefinitions definitions;
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    const std::string name(decoder->String());
    definitions[name] = decoder->String();
  }
  return definitions;
}

}  // namespace carillon
