#include "server/ingest/event_cutter.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/body_events.h"
#include "base/ingest/event_fields.h"
#include "base/ingest/event_id.h"
#include "base/ingest/native_event.h"
#include "base/model/event_name.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

// So many bytes of lines fit into a chunk even if they do not compress (ZSTD_COMPRESSBOUND).
std::size_t MaxLinesBytes(std::size_t max_chunk_bytes) {
  const std::size_t margin = (max_chunk_bytes / 256) + 64;
  return max_chunk_bytes - std::min(max_chunk_bytes, margin);
}

constexpr std::size_t kGroupBytes = 512;  // its keys, and its entry in a map
constexpr std::size_t kBytesOfId = 104;   // here, and in a RepeatCheck

class EventCutter {
 public:
  EventCutter(const CutRules* rules, std::string_view body, Lease* memory)
      : rules_(rules),
        memory_(memory),
        seeks_ids_(rules->selected.empty() && MayHaveIds(body)),
        bucket_(seeks_ids_ ? KeyInGeneration(rules->target.bucket, rules->generation) : ""),
        held_bytes_(body.size() + (rules->selected.size() * kBytesOfId)),
        key_{.dc = rules->target.dc, .cell = rules->target.cell} {}

  Status Add(std::size_t line, const StatusOr<JsonValue>& value) {
    PostCounts& counts = cut_.counts;
    const Status shaped = value.ok() ? Shape(*value) : value.status();
    if (shaped.ok()) {
      const std::size_t index = counts.accepted++ + counts.rejected;
      if (seeks_ids_) RETURN_IF_ERROR(NoteId(*value, index));
      const bool is_filed =
          rules_->selected.empty() ? cut_.ids.events.empty() : rules_->selected[index];
      return is_filed ? File() : OkStatus();
    }
    counts.Reject(line, shaped);
    return OkStatus();
  }

  // The parser keeps its largest room until the body ends.
  Status ChargeParsing(std::size_t bytes) {
    if (bytes > parsing_bytes_) held_bytes_ += bytes - parsing_bytes_;
    parsing_bytes_ = std::max(parsing_bytes_, bytes);
    return memory_->Cover(held_bytes_);
  }

  CutBody Finish() && {
    for (auto& [key, group] : groups_) Encode(key, &group);
    std::ranges::sort(cut_.chunks, [](const ChunkToWrite& a, const ChunkToWrite& b) {
      return a.info.key < b.info.key;
    });
    std::vector<std::string>& warnings = cut_.counts.warnings;
    if (unreadable_times_ > 0) {
      warnings.push_back(WarningOfReplacedTimes(unreadable_times_, kTimeIsUnreadable));
    }
    if (unfit_guesses_ > 0) {
      warnings.push_back(WarningOfReplacedTimes(
          unfit_guesses_, "is older than the bucket's ttl, or in the future"));
    }
    if (far_guesses_ > 0) warnings.push_back(WarningOfFarGuesses(far_guesses_));
    return std::move(cut_);
  }

 private:
  struct Group {  // of one second, type, and subtype
    Bytes lines;  // that are in no chunk yet
    std::uint64_t events = 0;
    std::uint64_t chunks = 0;
  };

  Epoch Newest() const {
    return Epoch((rules_->terms.arrival_ms / 1000) + rules_->max_future_seconds);
  }

  // A repeat must decide the same, so this does not look at the present time.
  bool IsUnfitGuess(const NativeTime& time) const {
    if (!time.is_guess) return false;
    const Epoch second(
        static_cast<std::uint64_t>(std::max<std::int64_t>(*time.time_us, 0) / kSecondUs));
    return *time.time_us < 0 || second < rules_->oldest_at_arrival || second > Newest();
  }

  StatusOr<Epoch> SecondOf(std::int64_t time_us) const {
    if (time_us < 0) return OutOfRange("its time is before 1970");
    const Epoch second(static_cast<std::uint64_t>(time_us / kSecondUs));
    if (second < rules_->oldest) {
      return OutOfRange("its time {} is older than the bucket's ttl", TextOfTime(time_us));
    }
    if (second > Newest()) {
      return OutOfRange("its time {} is more than {} s in the future", TextOfTime(time_us),
                        rules_->max_future_seconds);
    }
    return second;
  }

  void SetName(JsonValue value, const std::string& otherwise, std::string* name) {
    name->clear();
    AppendName(value.Text(&scratch_), name);
    if (name->empty()) *name = otherwise;
  }

  // Sets `key_` and `line_`.
  Status Shape(JsonValue event) {
    const NativeFields fields = NativeFieldsOf(event);
    ASSIGN_OR_RETURN(const NativeTime own, CheckNativeEvent(event, fields));
    const auto arrival_us = static_cast<std::int64_t>(rules_->terms.arrival_ms) * 1000;
    const bool is_unfit = IsUnfitGuess(own);
    const std::int64_t time_us = is_unfit ? arrival_us : own.time_us.value_or(arrival_us);
    is_at_arrival_ = is_unfit || !own.time_us.has_value();
    ASSIGN_OR_RETURN(key_.epoch, SecondOf(time_us));
    SetName(fields.type, rules_->target.type, &key_.type);
    SetName(fields.subtype, rules_->target.subtype, &key_.subtype);
    line_.clear();
    AppendOpenEvent(event.Line(&scratch_), fields,
                    {.time_us = time_us, .type = key_.type, .subtype = key_.subtype}, &line_);
    line_.push_back('}');
    RETURN_IF_ERROR(CheckEvent(line_, rules_->terms.max_chunk_bytes));
    line_.push_back('\n');
    if (is_unfit) ++unfit_guesses_;
    if (own.is_guess && time_us < arrival_us - kFarGuessUs) ++far_guesses_;
    if (!own.time_us.has_value() && HasUnreadableTimestamp(fields)) ++unreadable_times_;
    return OkStatus();
  }

  // Requires: Shape has accepted `event`.
  Status NoteId(JsonValue event, std::size_t index) {
    const std::string_view id = IdOfEvent(event, &id_);
    if (id.empty()) return OkStatus();
    if (is_at_arrival_) {
      ++cut_.untimed_ids;
      return OkStatus();
    }
    if (cut_.ids.events.empty()) {
      groups_.clear();
      cut_.chunks.clear();
    }
    std::vector<ChunkKey>& groups = cut_.ids.groups;
    const auto [group, is_new] =
        id_groups_.try_emplace(key_, static_cast<std::uint32_t>(groups.size()));
    if (is_new) groups.push_back(key_);
    const std::string_view scoped = ids_.Next(id, event.Line(&scratch_));
    cut_.ids.events.push_back({.claim = ClaimIdOfEvent(bucket_, key_, scoped),
                               .index = static_cast<std::uint32_t>(index),
                               .group = group->second});
    held_bytes_ += kBytesOfId + (is_new ? kGroupBytes : 0);
    return CheckLimits(groups.size());
  }

  // Adds `line_` to the group of `key_`.
  Status File() {
    if (last_ == nullptr || last_->first != key_) last_ = &*groups_.try_emplace(key_).first;
    Group& group = last_->second;
    if (group.events == 0) held_bytes_ += kGroupBytes;
    if (group.events > 0 &&
        group.lines.size() + line_.size() > MaxLinesBytes(rules_->terms.max_chunk_bytes)) {
      Encode(key_, &group);
    }
    group.lines.append(line_);
    ++group.events;
    held_bytes_ += line_.size();
    return CheckLimits(groups_.size() + cut_.chunks.size());
  }

  Status CheckLimits(std::size_t chunks) {
    constexpr std::size_t kLeaseStep = 64 << 10;
    if (chunks > kMaxPostedChunks) {
      return OutOfRange(
          "the events need more than {} chunks, one for each second, type, and subtype: send "
          "smaller requests, or use carillon load",
          kMaxPostedChunks);
    }
    return held_bytes_ > memory_->size() + kLeaseStep ? memory_->Cover(held_bytes_) : OkStatus();
  }

  void Encode(ChunkKey key, Group* group) {
    const Bytes lines = std::exchange(group->lines, {});
    key.number = PostedChunkNumber(rules_->idempotency_key, rules_->terms.fingerprint,
                                   group->chunks++, lines);
    Bytes value = EncodeChunkValue(lines);
    value.shrink_to_fit();
    held_bytes_ = held_bytes_ - lines.size() + value.size();
    cut_.chunks.push_back(MakeCheckedChunk(std::move(key), SharedBytes(std::move(value)),
                                           std::exchange(group->events, 0), lines));
  }

  const CutRules* const rules_;
  Lease* const memory_;
  const bool seeks_ids_;
  const std::string bucket_;  // with its generation
  std::size_t held_bytes_;
  std::size_t parsing_bytes_ = 0;  // of `held_bytes_`
  ChunkKey key_;                   // of the current event, without a number
  std::string line_;
  bool is_at_arrival_ = false;
  std::string scratch_;
  std::string id_;
  IdsOfRequest ids_;
  std::map<ChunkKey, std::uint32_t> id_groups_;  // indexes of BodyIds::groups
  std::map<ChunkKey, Group> groups_;
  std::pair<const ChunkKey, Group>* last_ = nullptr;  // the group of the last event
  std::size_t unreadable_times_ = 0;
  std::size_t unfit_guesses_ = 0;
  std::size_t far_guesses_ = 0;
  CutBody cut_;
};

}  // namespace

ChunkToWrite MakeCheckedChunk(ChunkKey key, SharedBytes value, std::uint64_t events,
                              ByteSpan lines) {
  ChunkToWrite chunk = MakeChunkToWrite(std::move(key), std::move(value), events, lines.size());
  chunk.info.is_checked = EndsLinesOnlyAtNewlines(lines);
  chunk.info.lines_crc = LinesCrcOf(lines);
  return chunk;
}

StatusOr<CutBody> CutIntoChunks(std::string_view body, const CutRules& rules, Lease* memory) {
  if (body.find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return InvalidArgument("no events: the body is empty");
  }
  EventCutter cutter(&rules, body, memory);
  RETURN_IF_ERROR(ForEachBodyValue(body, std::bind_front(&EventCutter::Add, &cutter),
                                   std::bind_front(&EventCutter::ChargeParsing, &cutter)));
  return std::move(cutter).Finish();
}

StatusOr<std::vector<ChunkToWrite>> CutSelected(std::string_view body, CutRules rules,
                                                Lease* memory) {
  if (!std::ranges::contains(rules.selected, true)) return std::vector<ChunkToWrite>();
  ASSIGN_OR_RETURN(CutBody cut, CutIntoChunks(body, rules, memory));
  for (std::size_t i = kMaxChunksPerCommit; i < cut.chunks.size(); ++i) {
    if (cut.chunks[i].info.key.epoch != cut.chunks[i - kMaxChunksPerCommit].info.key.epoch)
      continue;
    rules.idempotency_key += "\nseveral commits";
    cut = {};
    ASSIGN_OR_RETURN(cut, CutIntoChunks(body, rules, memory));
    break;
  }
  return std::move(cut.chunks);
}

}  // namespace carillon
