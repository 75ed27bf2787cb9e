#include "query/result/row_list.h"

#include <algorithm>
#include <string>
#include <utility>

#include "query/functions/functions.h"
#include "query/values/compound.h"

namespace carillon::sql {

Place DecodePlace(Decoder* decoder) {
  Place place;
  place.epoch = decoder->Varint();
  place.chunk = decoder->Fixed<std::uint64_t>();
  place.line = decoder->Varint();
  return place;
}

void EncodePlace(const Place& place, Bytes* out) {
  PutVarint(out, place.epoch);
  PutFixed(out, place.chunk);
  PutVarint(out, place.line);
}

void RowList::Append(const Place& place, ByteSpan bytes, std::size_t rows) {
  constexpr std::size_t kLeastPageBytes = 1 << 10;
  constexpr std::size_t kMaxPageBytes = 64 << 10;
  if (pages_.empty() || pages_.back().capacity() - pages_.back().size() < bytes.size()) {
    pages_.emplace_back().reserve(
        std::max(bytes.size(), std::clamp(page_bytes_, kLeastPageBytes, kMaxPageBytes)));
    page_bytes_ += pages_.back().capacity();
    last_line_ = UINT64_MAX;
  }
  std::vector<char>& page = pages_.back();
  const char* const begin = page.data() + page.size();
  page.insert(page.end(), bytes.begin(), bytes.end());
  if (place.line <= last_line_ || place.chunk != runs_.back().first.chunk ||
      place.epoch != runs_.back().first.epoch) {
    runs_.push_back({.first = place, .rows = 0, .bytes = {}});
  }
  Run& run = runs_.back();
  run.bytes = {begin - run.bytes.size(), run.bytes.size() + bytes.size()};
  run.rows += rows;
  rows_ += rows;
  last_line_ = rows == 1 ? place.line : UINT64_MAX;
}

template <typename Visit>
void RowList::ForEachEncoded(std::span<const Run> runs, const Visit& visit) const {
  std::vector<Value> row(query_->outputs.size());
  for (const Run& run : runs) {
    for (Decoder decoder(run.bytes); decoder.remaining() > 0;) {
      const ByteSpan rest = run.bytes.substr(run.bytes.size() - decoder.remaining());
      const Place place = DecodePlace(&decoder);
      for (Value& value : row) value = Decode(&decoder);
      if (!visit(row, place, rest.substr(0, rest.size() - decoder.remaining()))) return;
    }
  }
}

std::vector<Bytes>* RowList::BestOfGroup(std::span<const Value> row) {
  const TopOfGroups& top = query_->top;
  writer_.Clear();
  for (const std::uint32_t key : top.keys) writer_.Append(row[key]);
  const std::uint32_t group = groups_.Add(writer_.bytes());
  if (group == best_.size()) {
    best_.emplace_back();
    top_bytes_ += 2 * sizeof(std::vector<Bytes>);
  }
  std::string flags;
  for (const SortKey& key : top.order) flags.push_back(SortFlag(key.descending, key.nulls_first));
  writer_.Clear();
  writer_.Append(Value::Text(flags));
  for (const SortKey& key : top.order) writer_.Append(row[key.value.slot]);
  return &best_[group];
}

// The last stage warns of the order of numbers in strings, and needs all of them for that.
bool RowList::IsAlwaysKept(std::span<const Value> row) const {
  return std::ranges::any_of(query_->top.order, [&](const SortKey& key) {
    const Value& value = row[key.value.slot];
    return key.value.kind == Kind::kNull && value.kind == Kind::kText && NumberInString(value);
  });
}

bool RowList::EntersTop(std::span<const Value> row) {
  if (query_->top.rows == 0 || IsAlwaysKept(row)) return true;
  const auto is_before = [](const Bytes& a, const Bytes& b) { return ComparePacked(a, b) < 0; };
  std::vector<Bytes>& best = *BestOfGroup(row);
  const ByteSpan keys = writer_.bytes();
  if (best.size() < query_->top.rows) {
    best.emplace_back();
    top_bytes_ += 2 * sizeof(Bytes);
  } else {
    if (const int order = ComparePacked(keys, best.front()); order >= 0) return order == 0;
    std::ranges::pop_heap(best, is_before);
    ++displaced_;
  }
  top_bytes_ += keys.size() - best.back().size();
  best.back() = keys;
  std::ranges::push_heap(best, is_before);
  return true;
}

void RowList::DropDisplacedRows() {
  if (displaced_ * 2 <= rows_) return;
  const std::vector<std::vector<char>> pages = std::exchange(pages_, {});
  const std::vector<Run> runs = std::exchange(runs_, {});
  page_bytes_ = rows_ = displaced_ = 0;
  ForEachEncoded(runs, [this](std::span<const Value> row, const Place& place, ByteSpan bytes) {
    const Bytes* const worst = IsAlwaysKept(row) ? nullptr : &BestOfGroup(row)->front();
    if (worst == nullptr || ComparePacked(writer_.bytes(), *worst) <= 0) Append(place, bytes, 1);
    return true;
  });
}

void RowList::Add(std::span<const Value> row, const Place& place) {
  if (!EntersTop(row)) return;
  writer_.Clear();
  for (const Value& value : row) writer_.Append(value);
  encoded_.clear();
  EncodePlace(place, &encoded_);
  Append(place, encoded_.append(writer_.bytes()), 1);
  DropDisplacedRows();
}

void RowList::AddEncoded(std::span<const Value> row, const Place& place, ByteSpan bytes) {
  if (!EntersTop(row)) return;
  Append(place, bytes, 1);
  DropDisplacedRows();
}

void RowList::Merge(const RowList& other) {
  if (query_->top.rows == 0) {
    for (const Run& run : other.runs_) Append(run.first, run.bytes, run.rows);
    return;
  }
  ForEachEncoded(other.runs_,
                 [this](std::span<const Value> row, const Place& place, ByteSpan bytes) {
                   AddEncoded(row, place, bytes);
                   return true;
                 });
}

void RowList::AppendTo(Bytes* out) const {
  out->reserve(out->size() + page_bytes_);
  for (const std::vector<char>& page : pages_) out->append(page.data(), page.size());
}

std::vector<RowList::Run> RowList::SortedRuns() const {
  std::vector<Run> runs = runs_;
  std::ranges::sort(runs, [](const Run& a, const Run& b) { return a.first < b.first; });
  return runs;
}

Status RowList::ForEachRow(const Run& run, const VisitRow& visit) const {
  Status failure;
  ForEachEncoded({&run, 1}, [&](std::span<const Value> row, const Place&, ByteSpan) {
    Status status = visit(row);
    if (status.ok()) return true;
    failure = std::move(status);
    return false;
  });
  return failure;
}

}  // namespace carillon::sql
