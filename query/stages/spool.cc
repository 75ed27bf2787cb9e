#include "query/stages/spool.h"

#include <algorithm>

#include "query/result/too_large.h"

namespace carillon::sql {
namespace {

void NoteContents(const Value& value, Spool::Contents* contents) {
  if (value.is_null()) {
    contents->has_null = true;
    return;
  }
  if (contents->first_kind == Kind::kNull) contents->first_kind = value.kind;
  if (value.kind != Kind::kTime) {
    contents->has_only_times = false;
    return;
  }
  contents->times = {.first = std::min(contents->times.first, value.integer),
                     .limit = std::max(contents->times.limit, value.integer + 1)};
}

}  // namespace

void Spool::Keep(PackedRows rows, const std::vector<Contents>& contents) {
  for (std::size_t column = 0; column < contents.size(); ++column) {
    Contents& all = contents_[column];
    const Contents& more = contents[column];
    if (all.first_kind == Kind::kNull) all.first_kind = more.first_kind;
    all.has_null = all.has_null || more.has_null;
    all.has_only_times = all.has_only_times && more.has_only_times;
    all.times = {.first = std::min(all.times.first, more.times.first),
                 .limit = std::max(all.times.limit, more.times.limit)};
  }
  AddEstimated(rows.estimated(), &estimated_);
  rows_ += rows.RangeOf().rows;
  unpacked_bytes_ += rows.UnpackedBytesOf();
  if (!is_complete_) return;
  memory_ += rows.memory();
  parts_.push_back(std::move(rows));
  if (parts_.size() == 1 || memory_ <= runner_->RoomFor(memory_)) return;
  is_complete_ = false;
  parts_.erase(parts_.begin() + 1, parts_.end());
}

Status Spool::Load(bool in_order) {
  if (std::exchange(is_loaded_, true)) return OkStatus();
  is_complete_ = true;
  const auto open = [this](const Part&) {
    const auto contents = std::make_shared<std::vector<Contents>>(stream_.width);
    const auto note = [contents](PackedRows* rows) {
      return rows->ForEachRow([&](std::span<const Value> row) {
        for (std::size_t i = 0; i < row.size(); ++i) NoteContents(row[i], &(*contents)[i]);
        return OkStatus();
      });
    };
    return PackingSink(stream_.width, &runner_->limits(), note, [this, contents](PackedRows* rows) {
      Keep(std::move(*rows), *contents);
      return OkStatus();
    });
  };
  return stream_.read({.open = open, .in_order = in_order});
}

void Spool::ForEachRow(const std::function<bool(std::span<const Value>)>& visit) const {
  std::vector<Value> row(stream_.width);
  for (const PackedRows& part : parts_) {
    for (std::size_t at = 0, left = part.RangeOf().rows; left > 0; --left) {
      part.Unpack(&at, row.data());
      if (!visit(row)) return;
    }
  }
}

StatusOr<FlatRows> Spool::Unpack() const {
  if (!is_complete_) {
    return QueryTooLarge(
        "the query needs more than {} MiB of memory for a table that it cannot divide",
        runner_->sizes().memory >> 20);
  }
  return FlatRows::Of(parts_, {}, stream_.width, runner_->limits());
}

Status Spool::Read(Replay replay, const Demand& demand) {
  if (replay == Replay::kLoading) RETURN_IF_ERROR(Load(true));
  if (!is_complete_) return stream_.read(demand);
  const bool drains = replay == Replay::kDraining;
  const auto fill = [&](std::size_t index, const Part&, PartSink* sink) {
    PackedRows& part = parts_[index];
    RETURN_IF_ERROR(part.ForEachRow([&](std::span<const Value> row) { return sink->Add(row, 1); }));
    if (drains) part = PackedRows(stream_.width, &runner_->limits());
    return sink->End(estimated_);
  };
  is_complete_ = !drains;
  if (parts_.size() == 1) return runner_->RunOnly(demand, fill);
  std::vector<std::size_t> bytes;
  for (const PackedRows& part : parts_) bytes.push_back(part.UnpackedBytesOf());
  std::uint64_t count = 0;
  return runner_->RunSome(demand, bytes, &count, fill);
}

RowStream Spool::Stream(Replay replay) {
  return {.width = stream_.width,
          .keys = stream_.keys,
          .read = [self = shared_from_this(), replay](const Demand& demand) {
            return self->Read(replay, demand);
          }};
}

}  // namespace carillon::sql
