#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "query/stages/packed_rows.h"

// Brings the rows with equal keys together in one part, as windows, joins, and groups need them.
//
// The rows are packed and sorted by the bucket of their key, and each part is a range of buckets.
// If not all buckets fit into memory, the inputs are read again for the next range. Pure.
namespace carillon::sql {

struct KeyedRows {
  RowStream stream;
  std::vector<std::uint32_t> keys = {};  // columns; none: all rows are one part
  std::size_t width = 0;                 // of its FlatRows, if more than that of the stream
  std::vector<Expression> hints = {};    // as Demand::hints
};

// Computes a part from the rows that each input has in it, and ends `sink`. Several may run at
// once.
using ComputePart =
    std::function<Status(const Part& part, std::span<FlatRows> inputs, PartSink* sink)>;

// Reads `inputs`, and gives `demand` the results of `compute`. The rows of an input keep their
// order within the only part, or else within each key. `in_order` is the demand on the inputs.
// Returns the number of parts, which is 0 if no input had one. Errors: those of the streams and of
// `compute`, and the budget's refusal of a single part.
StatusOr<std::uint64_t> ComputeByKey(PartRunner* runner, std::span<const KeyedRows> inputs,
                                     bool in_order, const Demand& demand,
                                     const ComputePart& compute);

// The same for the parts that the stream of `input` has, whatever its keys are.
StatusOr<std::uint64_t> ComputeEachPart(PartRunner* runner, const KeyedRows& input, bool in_order,
                                        const Demand& demand, const ComputePart& compute);

// Whether the parts of the stream already keep the rows with equal `keys` together.
bool KeepsTogether(const RowStream& stream, std::span<const std::uint32_t> keys);

}  // namespace carillon::sql
