#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "query/stages/packed_rows.h"

namespace carillon::sql {

// Keeps the rows of a stream, if they fit, so that the planner can look at them, and several
// readers get the same rows. Rows that do not fit are computed again for each reader. Pure; one
// caller at a time. Create it with std::make_shared.
class Spool : public std::enable_shared_from_this<Spool> {
 public:
  // What a column has, in all rows of the stream.
  struct Contents {
    Kind first_kind = Kind::kNull;  // of the first value that is not null
    bool has_null = false;
    bool has_only_times = true;  // apart from nulls
    TimeRange times = {.first = TimeRange().limit, .limit = 0};
  };

  Spool(PartRunner* runner, RowStream stream)
      : runner_(runner), stream_(std::move(stream)), contents_(stream_.width) {}

  // Reads the stream, unless that is done. Errors: those of the stream.
  Status Load(bool in_order);
  bool is_loaded() const { return is_loaded_; }
  // Whether it has all rows. Otherwise it has only some of the first ones.
  bool is_complete() const { return is_complete_; }

  // These describe the whole stream. Requires: is_loaded().
  std::size_t rows() const { return rows_; }
  std::size_t unpacked_bytes() const { return unpacked_bytes_; }
  const Contents& contents(std::size_t column) const { return contents_[column]; }
  const std::vector<std::uint32_t>& estimated() const { return estimated_; }

  std::size_t width() const { return stream_.width; }
  // Visits the rows that it has, until `visit` returns false.
  void ForEachRow(const std::function<bool(std::span<const Value>)>& visit) const;
  // Returns all rows, which are valid while the spool is complete. INVALID_ARGUMENT: it is not.
  StatusOr<FlatRows> Unpack() const;

  enum class Replay : std::uint8_t {
    kIfLoaded,
    kLoading,   // the first reader loads the spool
    kDraining,  // the first reader frees the rows as it gets them
  };
  // Returns the stream, which comes from the spool while that is complete.
  RowStream Stream(Replay replay);

 private:
  void Keep(PackedRows rows, const std::vector<Contents>& contents);
  Status Read(Replay replay, const Demand& demand);

  PartRunner* const runner_;
  const RowStream stream_;
  std::vector<PackedRows> parts_;
  std::vector<Contents> contents_;
  std::vector<std::uint32_t> estimated_;
  std::size_t rows_ = 0;
  std::size_t unpacked_bytes_ = 0;
  std::size_t memory_ = 0;
  bool is_loaded_ = false;
  bool is_complete_ = false;
};

}  // namespace carillon::sql
