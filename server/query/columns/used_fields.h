#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "query/events/event_reader.h"

namespace carillon {

// The fields that recent queries have read on this node, by bucket. New blocks of column files keep
// these fields whatever their size. Times are seconds since 1970. Threads: any, at once.
class UsedFields {
 public:
  static constexpr std::size_t kMaxFields =
      128;  // of a bucket; the least recently used are evicted
  static constexpr std::uint64_t kKeepSeconds = std::uint64_t{8} * 24 * 3600;
  // A search of the whole event uses all fields, which costs a busy bucket much more.
  static constexpr std::uint64_t kKeepSearchSeconds = std::uint64_t{24} * 3600;

  void Note(const std::string& bucket, std::span<const sql::FieldPath> paths, std::uint64_t now);
  // Returns the bucket's fields. Also forgets, in all buckets, the fields that no query has used
  // for kKeepSeconds, and the path without names (sql::FieldsInUse) after kKeepSearchSeconds.
  std::vector<sql::FieldPath> Of(const std::string& bucket, std::uint64_t now);

  // Encodes the fields of all buckets, each with the time of its last use by a query
  // (docs/FORMATS.md, "Fields in use"). nullopt: since the last call, no field was added or
  // forgotten, and no field's last use has moved to another hour.
  std::optional<Bytes> TakeChanges();
  // Loads bytes that TakeChanges returned, which does not count as a change. Ignores damaged bytes.
  void Restore(ByteSpan bytes);

 private:
  struct Use {
    sql::FieldPath path;
    std::uint64_t at = 0;
  };

  std::mutex mutex_;
  bool is_changed_ = false;
  std::map<std::string, std::vector<Use>> uses_;  // the most recent last
};

}  // namespace carillon
