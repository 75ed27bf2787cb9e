#include "query/block_filters.h"

#include <algorithm>

#include "base/coding.h"
#include "query/field_column.h"
#include "query/word_filter.h"

namespace carillon::sql {

std::vector<std::size_t> RunsOf(std::span<const ColumnBlock::Chunk> chunks) {
  std::vector<std::size_t> runs;
  std::size_t events = 0;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    events += chunks[i].events;
    if (events < kRunEvents && i + 1 < chunks.size()) continue;
    runs.push_back(i + 1);
    events = 0;
  }
  return runs;
}

Bytes EncodeFilters(const std::vector<std::vector<std::uint64_t>>& words, std::size_t room) {
  constexpr std::size_t kLeastBits = 7;  // of a word
  constexpr std::size_t kMaxBits = 16;
  std::size_t all = 0;
  for (const std::vector<std::uint64_t>& run : words) all += run.size();
  const std::size_t bits = all == 0 ? kMaxBits : std::min(room * 8 / all, kMaxBits);
  if (bits < kLeastBits) return {};
  const auto blocks_of = [&](const std::vector<std::uint64_t>& run) {
    const std::size_t blocks = run.size() * bits / 8 / kFilterBlockBytes;
    return std::max<std::size_t>(blocks, run.empty() ? 0 : 1);
  };
  Bytes out;
  for (const std::vector<std::uint64_t>& run : words) PutVarint(&out, blocks_of(run));
  for (const std::vector<std::uint64_t>& run : words) AppendWordFilter(run, blocks_of(run), &out);
  return out;
}

WordsAsked WordsOf(const Expression& condition) {
  if (condition.op != Op::kEqual && condition.op != Op::kIn) return {};
  WordsAsked asked;
  const bool is_turned = condition.op == Op::kEqual && condition.arguments[0].is_constant();
  const Expression& slot = condition.arguments[is_turned ? 1 : 0];
  if (slot.op != Op::kSlot) return {};
  asked.slot = slot.slot;
  for (const Expression& argument : condition.arguments) {
    if (&argument == &slot) continue;
    if (!argument.is_constant()) return {};
    const Value& value = argument.constant;
    if (value.is_null()) continue;
    // A string in a query is also the number, the truth, or the time that it spells. A string that
    // spells a number of the query is no match, but a warning.
    const std::optional<Value> number =
        value.kind == Kind::kText ? NumberOf(value.text) : std::nullopt;
    const bool is_truth = value.text == "true" || value.text == "false";
    if (value.is_number()) {
      std::string digits;
      AppendText(value, &digits);
      asked.hashes.push_back(HashOfWord(Value::Text(digits)));
    }
    asked.hashes.push_back(HashOfWord(value));
    if (number) asked.hashes.push_back(HashOfWord(*number));
    if (asked.hashes.back() == 0 || is_truth || argument.as_time) return {};
  }
  return asked;
}

StatusOr<BlockFilters> BlockFilters::Decode(Bytes bytes, std::size_t runs) {
  BlockFilters filters;
  Decoder decoder(bytes);
  std::size_t size = 0;
  for (std::size_t i = 0; i < runs; ++i) {
    const std::uint64_t blocks = decoder.Varint();
    if (blocks > bytes.size()) return DataLoss("invalid filter size: {} blocks", blocks);
    size += blocks * kFilterBlockBytes;
    filters.ends_.push_back(size);
  }
  if (decoder.failed() || decoder.remaining() != size) {
    return DataLoss("malformed block filters: {} bytes for {} runs", bytes.size(), runs);
  }
  filters.begin_ = bytes.size() - size;
  filters.bytes_ = std::move(bytes);
  return filters;
}

bool BlockFilters::MayHave(std::size_t run, std::uint64_t hash) const {
  const std::size_t begin = run == 0 ? 0 : ends_[run - 1];
  return MayHaveWord(ByteSpan(bytes_).substr(begin_ + begin, ends_[run] - begin), hash);
}

}  // namespace carillon::sql
