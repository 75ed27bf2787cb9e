#include "feed/groups/window.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <simdjson.h>

#include "base/hash.h"
#include "base/model/event_origin.h"
#include "base/model/restore_mark.h"
#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "feed/json_fields.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRemoved = 10'000;  // in a batch
constexpr char kCheckMark = '?';

std::string EncodeBatch(const GroupBatch& batch) {
  JsonWriter json;
  json.BeginObject().Field("number", std::uint64_t{batch.number});
  json.Field("revision", std::uint64_t{batch.revision}).Field("bytes", batch.bytes);
  json.Key("late").Bool(batch.late).Key("done").Bool(batch.done);
  if (batch.postponed) json.Key("postponed").Bool(true);
  json.Field("result", batch.result).Key("chunks").BeginArray();
  for (const std::string& key : batch.chunks) json.Text(key);
  json.EndArray().Key("removed").BeginArray();
  for (const std::string& key : batch.removed) json.Text(key);
  return json.EndArray().EndObject().Take();
}

bool DecodeBatch(simdjson::dom::element object, GroupBatch* batch) {
  JsonFields fields(object);
  batch->number = static_cast<std::uint32_t>(fields.Number("number"));
  batch->revision = static_cast<std::uint32_t>(fields.Number("revision"));
  batch->bytes = fields.Number("bytes");
  batch->late = fields.Get<bool>("late");
  batch->done = fields.Get<bool>("done");
  batch->postponed = fields.GetOr("postponed", false);
  batch->result = fields.Text("result");
  batch->chunks = fields.Texts("chunks");
  batch->removed = fields.Texts("removed");
  return fields.ok();
}

// Appends to `gone` the keys of `unlisted` that have a successor in `fresh`. Their removals have
// expired before that successor.
void AddReplaced(const std::set<std::string>& unlisted, const std::vector<const ChunkInfo*>& fresh,
                 std::vector<std::string>* gone) {
  if (fresh.empty()) return;
  for (const std::string& text : unlisted) {
    const StatusOr<ChunkKey> key = ParseChunkKey(text);
    const auto replaces = [&](const ChunkInfo* one) { return IsRemainderOf(one->key, *key); };
    if (key.ok() && std::ranges::any_of(fresh, replaces)) gone->push_back(text);
  }
}

// Takes the chunks out of `fresh` that succeed one of `gone`, but are more than its remainder.
std::vector<const ChunkInfo*> TakeRestored(const std::vector<std::string>& gone,
                                           const std::vector<ChunkKey>& removed,
                                           std::vector<const ChunkInfo*>* fresh) {
  std::vector<const ChunkInfo*> restored;
  if (gone.empty()) return restored;
  std::vector<ChunkKey> earlier;
  for (const std::string& text : gone) {
    if (const auto key = ParseChunkKey(text); key.ok()) earlier.push_back(*key);
  }
  const std::set<ChunkKey> marks(removed.begin(), removed.end());
  for (const ChunkInfo* chunk : std::exchange(*fresh, {})) {
    const bool is_restored = std::ranges::any_of(
        earlier, [&](const ChunkKey& key) { return IsRestoredSince(chunk->key, key, marks); });
    (is_restored ? restored : *fresh).push_back(chunk);
  }
  return restored;
}

}  // namespace

std::string ToString(const BatchId& id) {
  const std::string text = fmt::format("{}-{}-{}", id.generation, id.window, id.number);
  return id.revision == 0 ? text : fmt::format("{}.{}", text, id.revision);
}

StatusOr<BatchId> ParseBatchId(std::string_view text) {
  const auto malformed = [&] { return InvalidArgument("invalid batch ID '{}'", text); };
  std::string_view left = text;
  std::array<std::uint64_t, 4> numbers{};  // the last one may be missing
  for (std::size_t i = 0; i < numbers.size() && !(i == 3 && left.empty()); ++i) {
    const char behind = i < 2 ? '-' : '.';
    const std::size_t end = std::min(left.find(behind), left.size());
    const auto number = ParseDecimal("batch", left.substr(0, end), kMaxChunkNumber);
    const bool is_cut = end + 1 == left.size() || (i < 2 && end == left.size());
    if (!number.ok() || is_cut || (i == 3 && end < left.size())) return malformed();
    numbers[i] = *number;
    left.remove_prefix(std::min(end + 1, left.size()));
  }
  if (numbers[2] > UINT32_MAX || numbers[3] > UINT32_MAX) return malformed();
  return BatchId{.generation = numbers[0],
                 .window = numbers[1],
                 .number = static_cast<std::uint32_t>(numbers[2]),
                 .revision = static_cast<std::uint32_t>(numbers[3])};
}

std::set<std::string> GroupWindow::CurrentChunks() const {
  std::set<std::string> had;
  for (const GroupBatch& batch : batches_) {
    had.insert(batch.chunks.begin(), batch.chunks.end());
    for (const std::string& key : batch.removed) had.erase(key);
  }
  return had;
}

bool GroupWindow::HasAnyOf(const std::vector<ChunkKey>& removed) const {
  const std::set<std::string> had = CurrentChunks();
  return std::ranges::any_of(removed,
                             [&](const ChunkKey& key) { return had.contains(ToString(key)); });
}

bool GroupWindow::Compare(const Group& group, Epoch limit, const std::vector<ChunkInfo>& listed,
                          const std::vector<ChunkKey>& removed, Epoch on_time) {
  const std::set<std::string> had = CurrentChunks();
  std::set<std::string> unlisted = had;
  Chunks fresh;
  for (const ChunkInfo& chunk : listed) {
    const std::string text = ToString(chunk.key);
    unlisted.erase(text);
    if (had.contains(text)) continue;
    // While a deletion's commit is under way, one list may show the successor and the next the
    // chunk.
    ChunkKey successor = chunk.key;
    successor.number = NextChunkNumber(successor.number);
    if (!had.contains(ToString(successor))) fresh.push_back(&chunk);
  }
  std::vector<std::string> gone;
  for (const ChunkKey& key : removed) {
    std::string text = ToString(key);
    unlisted.erase(text);
    if (had.contains(text)) gone.push_back(std::move(text));
  }
  AddReplaced(unlisted, fresh, &gone);
  std::sort(gone.begin(), gone.end());
  end_ = std::max(end_, limit.value());
  const bool differs = !gone.empty() || !fresh.empty();
  const Chunks restored = TakeRestored(gone, removed, &fresh);
  if (group.files) {
    MakeFilesAgain(gone, &fresh);
  } else {
    Remove(group, gone, &fresh);
  }
  Add(group, restored, on_time);
  Add(group, fresh, on_time);
  return differs;
}

GroupBatch* GroupWindow::NewBatch(bool is_late) {
  const auto number = static_cast<std::uint32_t>(batches_.size() + 1);
  return &batches_.emplace_back(GroupBatch{.number = number, .late = is_late});
}

void GroupWindow::Add(const Group& group, const Chunks& fresh, Epoch on_time) {
  GroupBatch* batch = nullptr;
  for (const ChunkInfo* chunk : fresh) {
    const bool is_late = chunk->key.epoch < on_time;
    const bool is_full =
        batch != nullptr &&
        (batch->late != is_late || batch->bytes + chunk->value_bytes > group.batch_bytes);
    if (batch == nullptr || is_full) batch = NewBatch(is_late);
    batch->chunks.push_back(ToString(chunk->key));
    batch->bytes += chunk->value_bytes;
  }
}

// A remainder takes the place of its chunk, so that one write applies the deletion. With a second
// file, expiry between the two writes would lose or double the remaining events.
void GroupWindow::MakeFilesAgain(const std::vector<std::string>& gone, Chunks* fresh) {
  if (gone.empty()) return;
  for (GroupBatch& batch : batches_) {
    bool is_changed = false;
    for (std::string& text : std::exchange(batch.chunks, {})) {
      if (!std::binary_search(gone.begin(), gone.end(), text)) {
        batch.chunks.push_back(std::move(text));
        continue;
      }
      is_changed = true;
      const StatusOr<ChunkKey> key = ParseChunkKey(text);
      std::erase_if(*fresh, [&](const ChunkInfo* one) {
        if (!key.ok() || !IsRemainderOf(one->key, *key)) return false;
        batch.chunks.push_back(ToString(one->key));
        return true;
      });
    }
    if (!is_changed) continue;
    batch.done = false;
    ++batch.revision;
  }
}

// Of a chunk that some events were deleted from, the others are in a new one. They belong to the
// batch that had the chunk, and are not new.
void GroupWindow::Remove(const Group& group, const std::vector<std::string>& gone, Chunks* fresh) {
  GroupBatch* batch = nullptr;
  for (const std::string& key : gone) {
    const bool is_full = batch != nullptr && (batch->removed.size() >= kMaxRemoved ||
                                              batch->bytes >= group.batch_bytes);
    if (batch == nullptr || is_full) batch = NewBatch(true);
    batch->removed.push_back(key);
    const StatusOr<ChunkKey> chunk = ParseChunkKey(key);
    if (!chunk.ok()) continue;
    std::erase_if(*fresh, [&](const ChunkInfo* one) {
      if (!IsRemainderOf(one->key, *chunk)) return false;
      batch->chunks.push_back(ToString(one->key));
      batch->bytes += one->value_bytes;
      return true;
    });
  }
}

bool GroupWindow::IsReady(const GroupBatch& batch) const {
  if (batch.done || batch.removed.empty()) return !batch.done;
  const std::set<std::string> removed(batch.removed.begin(), batch.removed.end());
  const auto is_removed = [&](const std::string& key) { return removed.contains(key); };
  return std::ranges::none_of(batches_, [&](const GroupBatch& other) {
    return !other.done && other.number < batch.number &&
           std::ranges::any_of(other.chunks, is_removed);
  });
}

std::vector<std::string> GroupWindow::RemainingChunks(const GroupBatch& batch) const {
  std::vector<std::string> chunks = batch.chunks;
  for (std::size_t i = batch.number; i < batches_.size(); ++i) {
    const GroupBatch& later = batches_[i];
    if (later.removed.empty()) continue;
    const std::set<std::string> removed(later.removed.begin(), later.removed.end());
    std::vector<ChunkKey> remainders;
    for (const std::string& text : later.chunks) {
      if (const auto key = ParseChunkKey(text); key.ok()) remainders.push_back(*key);
    }
    for (std::string& text : std::exchange(chunks, {})) {
      const auto key = removed.contains(text) ? ParseChunkKey(text) : NotFound("");
      if (!key.ok()) chunks.push_back(std::move(text));
      for (std::size_t r = 0; key.ok() && r < remainders.size(); ++r) {
        if (IsRemainderOf(remainders[r], *key)) chunks.push_back(ToString(remainders[r]));
      }
    }
  }
  return chunks;
}

void GroupWindow::RepeatRemainders(const BatchId& id) {
  if (id.number == 0) return;
  const GroupBatch& batch = batches_[id.number - 1];
  const std::set<std::string> own(batch.chunks.begin(), batch.chunks.end());
  std::vector<std::string> remainders = RemainingChunks(batch);
  std::erase_if(remainders, [&](const std::string& key) { return own.contains(key); });
  if (!remainders.empty()) NewBatch(true)->chunks = std::move(remainders);
}

void GroupWindow::ForgetLost(const BatchId& id, const std::set<std::string>& keys) {
  if (id.number == 0) return;
  // A later batch may have the remainder that the consumer was given in place of a chunk.
  for (std::size_t i = id.number - 1; i < batches_.size(); ++i) {
    if (i + 1 != id.number && batches_[i].removed.empty()) continue;
    std::erase_if(batches_[i].chunks, [&](const std::string& key) { return keys.contains(key); });
  }
}

std::optional<EpochRange> GroupWindow::SecondsOf(const BatchId& id) const {
  if (id.number == 0) return std::nullopt;
  const GroupBatch& batch = batches_[id.number - 1];
  if (batch.chunks.empty() || !batch.removed.empty()) return std::nullopt;
  const auto first = ParseChunkKey(batch.chunks.front());
  const auto last = ParseChunkKey(batch.chunks.back());
  if (!first.ok() || !last.ok()) return std::nullopt;
  return EpochRange{.first = first->epoch, .limit = Epoch(last->epoch.value() + 1)};
}

std::optional<Epoch> GroupWindow::OldestUndelivered() const {
  std::optional<Epoch> oldest;
  for (const GroupBatch& batch : batches_) {
    if (batch.done || batch.revision > 0) continue;
    const std::optional<EpochRange> seconds = SecondsOf({.number = batch.number});
    if (seconds) oldest = std::min(seconds->first, oldest.value_or(seconds->first));
  }
  return oldest;
}

bool GroupWindow::Finish(const BatchId& id, std::string result) {
  if (id.number > batches_.size()) return false;
  if (id.number == 0) {
    reported_ = std::move(result);
    return true;
  }
  GroupBatch& batch = batches_[id.number - 1];
  if (id.revision != batch.revision) return false;
  batch.done = true;
  batch.postponed = false;
  batch.result = std::move(result);
  return true;
}

bool GroupWindow::Revise(const Group& group, std::uint32_t number) {
  if (number > batches_.size() || (number == 0 && HasOpen(group))) return false;
  if (number == 0) {
    reported_ += kCheckMark;
    return true;
  }
  GroupBatch& batch = batches_[number - 1];
  if (std::exchange(batch.done, false)) ++batch.revision;
  return true;
}

bool GroupWindow::IsCheckDue() const {
  return reported_ == ResultsDigest() + kCheckMark;
}

std::string GroupWindow::ResultsDigest() const {
  std::string all;
  for (const GroupBatch& batch : batches_) all += fmt::format("{}\n", batch.result);
  return fmt::format("{:016x}", Hash64(all));
}

bool GroupWindow::IsReportDue(const Group& group) const {
  return group.files && !batches_.empty() &&
         std::all_of(batches_.begin(), batches_.end(),
                     [](const GroupBatch& batch) { return batch.done; }) &&
         reported_ != ResultsDigest();
}

bool GroupWindow::HasOpen(const Group& group) const {
  return IsReportDue(group) || std::any_of(batches_.begin(), batches_.end(),
                                           [](const GroupBatch& batch) { return !batch.done; });
}

bool GroupWindow::IsOpen(const Group& group, const BatchId& id) const {
  if (id.number == 0) return IsReportDue(group);
  return id.number <= batches_.size() && !batches_[id.number - 1].done &&
         id.revision == batches_[id.number - 1].revision;
}

std::string GroupWindow::Encode() const {
  std::string done;
  std::string open;
  for (const GroupBatch& batch : batches_) {
    if (batch.done) {
      done += (done.empty() ? "" : ",") + EncodeBatch(batch);
    } else {
      open += EncodeBatch(batch) + "\n";
    }
  }
  return fmt::format(R"({{"window":{},"end":{},"reported":"{}","done":[{}]}})", start_, end_,
                     reported_, done) +
         "\n" + open;
}

StatusOr<GroupWindow> GroupWindow::Decode(std::string_view lines) {
  const auto malformed = [&] {
    return DataLoss("malformed progress record of a consumer group's time window: {}",
                    lines.substr(0, 100));
  };
  simdjson::dom::parser parser;
  std::string_view rest = lines;
  JsonFields header(parser.parse(TakeLine(&rest)));
  GroupWindow window(0);
  window.start_ = header.Number("window");
  window.end_ = header.Number("end");
  window.reported_ = header.Text("reported");
  const std::vector<simdjson::dom::element> done = header.Elements("done");
  if (!header.ok()) return malformed();
  for (const simdjson::dom::element one : done) {
    if (!DecodeBatch(one, &window.batches_.emplace_back())) return malformed();
  }
  while (!rest.empty()) {
    simdjson::dom::element one;
    if (parser.parse(TakeLine(&rest)).get(one) != simdjson::SUCCESS ||
        !DecodeBatch(one, &window.batches_.emplace_back())) {
      return malformed();
    }
  }
  std::sort(window.batches_.begin(), window.batches_.end(),
            [](const GroupBatch& a, const GroupBatch& b) { return a.number < b.number; });
  for (std::size_t i = 0; i < window.batches_.size(); ++i) {
    if (window.batches_[i].number != i + 1) return malformed();
  }
  return window;
}

}  // namespace carillon
