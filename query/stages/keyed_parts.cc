#include "query/stages/keyed_parts.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "query/functions/functions.h"

namespace carillon::sql {
namespace {

// The condition that the columns `keys` are in one of `buckets`.
Expression IsInBuckets(std::span<const std::uint32_t> keys, Buckets buckets) {
  const auto number = [](std::uint32_t one) { return Expression::Constant(Value::Integer(one)); };
  Expression bucket = Expression::Of(Op::kCall, Kind::kInteger, {number(buckets.first)});
  bucket.function = FindFunction(kBucketFunction);
  for (const std::uint32_t key : keys.first(std::min(keys.size(), kMaxBucketKeys))) {
    bucket.arguments.push_back(Expression::Slot(key, Kind::kNull));
  }
  // A row whose call fails must stay.
  bucket = Expression::Of(Op::kCoalesce, Kind::kInteger, {std::move(bucket), number(0)});
  return Expression::Of(Op::kLess, Kind::kBool, {std::move(bucket), number(buckets.count())});
}

// One reading of the inputs, for as many of `buckets` as fit.
class KeyedPass {
 public:
  KeyedPass(PartRunner* runner, std::span<const KeyedRows> inputs, bool in_order, Buckets buckets)
      : runner_(runner),
        inputs_(inputs),
        in_order_(in_order),
        buckets_(buckets),
        is_divided_(buckets.count() < kKeyBuckets),
        runs_(inputs.size()) {}

  Status Read() {
    for (std::size_t input = 0; input < inputs_.size(); ++input) {
      const KeyedRows& rows = inputs_[input];
      const auto sort = [this, input](PackedRows* run) { return Sort(input, run); };
      const auto keep = [this, input](PackedRows* run) { return Keep(input, std::move(*run)); };
      Demand demand{.open =
                        [&](const Part&) {
                          return PackingSink(rows.stream.width, &runner_->limits(), sort, keep);
                        },
                    .in_order = in_order_,
                    .hints = rows.hints};
      if (buckets_.count() < kKeyBuckets) demand.hints.push_back(IsInBuckets(rows.keys, buckets_));
      RETURN_IF_ERROR(rows.stream.read(demand));
    }
    return OkStatus();
  }

  Status Compute(const Demand& demand, std::uint64_t* parts, const ComputePart& compute) {
    std::vector<Buckets> ranges = {buckets_};
    const auto fill = [&](std::size_t index, const Part& part, PartSink* sink) -> Status {
      std::vector<FlatRows> rows;
      for (std::size_t input = 0; input < inputs_.size(); ++input) {
        const std::size_t width = std::max(inputs_[input].width, inputs_[input].stream.width);
        ASSIGN_OR_RETURN(rows.emplace_back(),
                         FlatRows::Of(runs_[input], ranges[index], width, runner_->limits()));
      }
      return compute(part, rows, sink);
    };
    if (!is_divided_) {
      if (std::ranges::all_of(runs_, [](const auto& runs) { return runs.empty(); }))
        return OkStatus();
      *parts = 1;
      return runner_->RunOnly(demand, fill);
    }
    ranges.clear();
    std::vector<std::size_t> sizes;
    for (std::uint32_t bucket = buckets_.first; bucket < buckets_.limit; ++bucket) {
      const Buckets one{.first = bucket, .limit = bucket + 1};
      std::size_t bytes = 0;
      for (const std::vector<PackedRows>& runs : runs_) {
        for (const PackedRows& run : runs) bytes += run.UnpackedBytesOf(one);
      }
      if (sizes.empty() || (bytes > 0 && sizes.back() + bytes > runner_->sizes().part)) {
        ranges.push_back(one);
        sizes.push_back(0);
      }
      ranges.back().limit = one.limit;
      sizes.back() += bytes;
    }
    return runner_->RunSome(demand, sizes, parts, fill);
  }

  // As many of the remaining buckets as are likely to fit.
  Buckets Next() const {
    const std::uint32_t left = kKeyBuckets - buckets_.limit;
    const std::size_t fitting = buckets_.count() * (room_ - room_ / 16) / (memory_ + 1);
    return {.first = buckets_.limit,
            .limit = buckets_.limit +
                     static_cast<std::uint32_t>(std::min<std::size_t>(left, fitting + 1))};
  }

 private:
  Status Sort(std::size_t input, PackedRows* run) const {
    if (!is_divided_ || run->is_sorted()) return OkStatus();
    return run->SortByBucket(inputs_[input].keys, buckets_);
  }

  template <typename Change>
  Status ChangeRuns(const Change& change) {
    memory_ = 0;
    for (std::size_t input = 0; input < runs_.size(); ++input) {
      for (PackedRows& run : runs_[input]) {
        RETURN_IF_ERROR(change(input, &run));
        memory_ += run.RangeOf().end;
      }
    }
    return OkStatus();
  }

  Status Keep(std::size_t input, PackedRows run) {
    RETURN_IF_ERROR(Sort(input, &run));
    if (is_divided_) run.DropFrom(buckets_.limit);
    if (run.RangeOf().rows == 0 && !runs_[input].empty()) return OkStatus();
    unpacked_bytes_ += run.UnpackedBytesOf();
    memory_ += run.RangeOf().end;
    runs_[input].push_back(std::move(run));
    if (!is_divided_) {
      if (inputs_[0].keys.empty() || unpacked_bytes_ <= runner_->sizes().OfOnePart(in_order_)) {
        return OkStatus();
      }
      is_divided_ = true;
      RETURN_IF_ERROR(
          ChangeRuns([this](std::size_t of, PackedRows* one) { return Sort(of, one); }));
    }
    room_ = runner_->RoomFor(memory_);
    if (memory_ <= room_ || buckets_.count() == 1) return OkStatus();
    buckets_.limit = buckets_.first + buckets_.count() * 3 / 4;
    return ChangeRuns([this](std::size_t, PackedRows* one) {
      one->DropFrom(buckets_.limit);
      return OkStatus();
    });
  }

  PartRunner* const runner_;
  const std::span<const KeyedRows> inputs_;
  const bool in_order_;
  Buckets buckets_;
  bool is_divided_;                            // all runs are sorted by bucket
  std::vector<std::vector<PackedRows>> runs_;  // of each input
  std::size_t unpacked_bytes_ = 0;
  std::size_t memory_ = 0;  // of the rows alone: their words do not shrink with the buckets
  std::size_t room_ = 0;
};

}  // namespace

StatusOr<std::uint64_t> ComputeByKey(PartRunner* runner, std::span<const KeyedRows> inputs,
                                     bool in_order, const Demand& demand,
                                     const ComputePart& compute) {
  if (inputs.size() == 1 && KeepsTogether(inputs[0].stream, inputs[0].keys)) {
    return ComputeEachPart(runner, inputs[0], in_order, demand, compute);
  }
  std::uint64_t parts = 0;
  for (Buckets buckets; buckets.count() > 0;) {
    KeyedPass pass(runner, inputs, in_order, buckets);
    RETURN_IF_ERROR(pass.Read());
    RETURN_IF_ERROR(pass.Compute(demand, &parts, compute));
    buckets = pass.Next();
  }
  return parts;
}

StatusOr<std::uint64_t> ComputeEachPart(PartRunner* runner, const KeyedRows& input, bool in_order,
                                        const Demand& demand, const ComputePart& compute) {
  const Limits& limits = runner->limits();
  const std::size_t width = std::max(input.width, input.stream.width);
  std::uint64_t parts = 0;
  const auto open = [&](const Part& part) {
    ++parts;
    const std::shared_ptr<PartSink> next = demand.open(part);
    const auto end = [&, part, next](PackedRows* packed) -> Status {
      const PackedRows own = std::move(*packed);
      ASSIGN_OR_RETURN(FlatRows rows, FlatRows::Of({&own, 1}, {}, width, limits));
      return compute(part, {&rows, 1}, next.get());
    };
    return PackingSink(input.stream.width, &limits, end,
                       [next](PackedRows*) { return next->Commit(); });
  };
  RETURN_IF_ERROR(input.stream.read({.open = open, .in_order = in_order, .hints = input.hints}));
  return parts;
}

bool KeepsTogether(const RowStream& stream, std::span<const std::uint32_t> keys) {
  return !stream.keys.empty() && std::ranges::all_of(stream.keys, [&](std::uint32_t key) {
    return std::ranges::count(keys, key) > 0;
  });
}

}  // namespace carillon::sql
