#include "server/catalog/alert_purge.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include <absl/strings/str_replace.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/expiry.h"
#include "feed/alerts/alert_records.h"
#include "feed/alerts/samples.h"
#include "feed/documents.h"
#include "query/events/event_filter.h"
#include "server/catalog/alerts.h"

namespace carillon {
namespace {

// Beyond this, 80 MB, a deletion is not about a person.
constexpr std::size_t kMaxDeletedMarks = 8'000'000;

std::vector<ChunkInfo> ChunksOfSeconds(const std::vector<Second>& seconds) {
  std::vector<ChunkInfo> chunks;
  for (const Second& second : seconds) chunks.append_range(second.chunks);
  return chunks;
}

// Holds at least for the events that have one of `strings`. Empty: there are too many.
std::string ConditionOfStrings(const std::map<StringMark, std::string>& strings) {
  constexpr std::size_t kMaxStrings = 50;
  constexpr std::size_t kMinBytes = 3;
  if (strings.size() > kMaxStrings) return "";
  std::string condition;
  for (const std::string& text : std::views::values(strings)) {
    // A cut string ends in dots, and JSON has several spellings of the other characters.
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    const std::string head(text.begin(), std::ranges::find_if_not(text, is_plain));
    const std::string part = head.substr(0, head.find("..."));
    if (part.size() < kMinBytes) return "";
    condition += fmt::format("{}event LIKE '%{}%'", condition.empty() ? "" : " OR ",
                             absl::StrReplaceAll(part, {{"'", "''"}, {"%", "_"}}));
  }
  return condition;
}

}  // namespace

AlertPurge::AlertPurge(BucketStore* store, DeletionRequest request, SearchChunks search,
                       std::function<bool(Duration)> pause)
    : store_(store),
      request_(std::move(request)),
      search_(std::move(search)),
      pause_(std::move(pause)),
      opener_(store) {}

Status AlertPurge::ReadAlerts() {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(store_, kAlertKind));
  alerts_.clear();
  other_cells_.clear();
  for (const Definition& one : std::views::values(all.by_name)) {
    ASSIGN_OR_RETURN(Alert alert, DecodeAlert(one.line));
    if (one.Reads(request_.bucket)) {
      alerts_.push_back(std::move(alert));
    } else {
      other_cells_.insert(alert.RecordCell());
    }
  }
  return OkStatus();
}

// Skips the chunks that are gone or unreadable.
Status AlertPurge::ReadChunks(const std::string& bucket, const std::vector<ChunkInfo>& chunks,
                              const Visit& visit) {
  constexpr std::size_t kAtOnce = 1000;  // a request has a limited number of keys
  for (const auto some : chunks | std::views::chunk(kAtOnce)) {
    if (!pause_(Duration::zero())) return Unavailable("the node is shutting down");
    const std::unique_ptr<ValueStream> values =
        store_->GetChunks(bucket, {some.begin(), some.end()});
    for (const ChunkInfo& chunk : some) {
      const StatusOr<SharedBytes> value = values->Next();
      const StatusOr<Bytes> lines =
          value.ok() ? opener_.Open(bucket, chunk.key, value->view()) : value.status();
      if (IsFinalJobError(lines.status()) || SaysExpired(lines.status())) continue;
      RETURN_IF_ERROR(lines.status());
      RETURN_IF_ERROR(visit(chunk, *lines));
    }
  }
  return OkStatus();
}

Status AlertPurge::ReadHistory(const Visit& visit) {
  if (request_.bucket == kAlertHistoryBucket || !store_->FindBucket(kAlertHistoryBucket)) {
    return OkStatus();
  }
  return ForEachPage(store_, kAlertHistoryBucket, {request_.range.first, kEveryEpoch.limit},
                     {.type = kAlertHistoryType}, [&](const SecondsAnswer& page) {
                       std::vector<ChunkInfo> chunks = ChunksOfSeconds(page.seconds);
                       std::erase_if(chunks, [this](const ChunkInfo& chunk) {
                         return other_cells_.contains(chunk.key.cell);
                       });
                       return ReadChunks(kAlertHistoryBucket, chunks, visit);
                     });
}

Status AlertPurge::Note(const std::vector<Second>& seconds) {
  // Such a deletion only frees the disks, as expiry does, and reads no event.
  const bool is_bulk = !request_.where && request_.filter == DeletionFilter() &&
                       request_.range.limit.value() - request_.range.first.value() > kDaySeconds;
  if (seconds.empty() || is_bulk || request_.is_old() || deleted_.size() >= kMaxDeletedMarks ||
      !store_->FindBucket(kAlertStateBucket)) {
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto deleted,
                   EventFilter::Make(DeletedConditionOf(request_), request_.now));
  return ReadChunks(
      request_.bucket, ChunksOfSeconds(seconds), [&](const ChunkInfo& chunk, ByteSpan lines) {
        // The deletion itself reports a condition that fails.
        const Bytes chosen = deleted->Choose(chunk.key, lines).value_or(Bytes());
        if (!chosen.empty() && !first_deleted_) first_deleted_ = chunk.key.epoch;
        if (deleted_.size() >= kMaxDeletedMarks) return OkStatus();
        ForEachMarkOfEvents(chosen, [this](StringMark mark) { deleted_.insert(mark); });
        return OkStatus();
      });
}

StatusOr<AlertPurge::Strings> AlertPurge::FindStringsOfDeleted() {
  Strings strings;
  if (deleted_.empty()) return strings;
  const auto examine = [&](const AlertInstance& instance) {
    for (const AlertLabels* const members : {&instance.row.labels, &instance.row.values}) {
      for (const auto& [name, text] : *members) {
        const bool is_string = members == &instance.row.labels || IsSampleColumn(name);
        if (is_string && !text.empty() && deleted_.contains(MarkOfRowString(text))) {
          strings.try_emplace(MarkOfRowString(text), text);
        }
      }
    }
  };
  for (const Alert& alert : alerts_) {
    ASSIGN_OR_RETURN(const std::optional<AlertRecord> record, ReadAlertRecord(store_, alert));
    if (!record) continue;
    for (const AlertInstance& instance : record->state.instances) examine(instance);
    for (const AlertChange& change : record->state.changes) examine(change.instance);
  }
  RETURN_IF_ERROR(ReadHistory([&](const ChunkInfo& /*chunk*/, ByteSpan lines) {
    ForEachEvent(lines, [&](std::string_view line) {
      if (const std::optional<AlertInstance> row = DecodeAlertInstance(line)) examine(*row);
      return true;
    });
    return OkStatus();
  }));
  return strings;
}

// Most strings are in many events, so the first chunks leave only a few to search for.
Status AlertPurge::EraseShared(Strings* strings) {
  constexpr std::size_t kChunksAtOnce = 100;
  const auto erase = [strings](const ChunkInfo& /*chunk*/, ByteSpan lines) {
    ForEachMarkOfEvents(lines, [strings](StringMark mark) { strings->erase(mark); });
    return OkStatus();
  };
  const DeletionRequest all{.bucket = request_.bucket, .range = kEveryEpoch};
  for (std::optional<Epoch> from = all.range.first; from && !strings->empty();) {
    ASSIGN_OR_RETURN(const SecondsAnswer page, ListForDeletion(store_, all, *from));
    from = page.next_from;
    std::vector<ChunkInfo> chunks = ChunksOfSeconds(page.seconds);
    std::size_t searched = 0;  // the number of strings at the last search
    while (!chunks.empty() && !strings->empty()) {
      const std::string condition = ConditionOfStrings(*strings);
      if (search_ && !condition.empty() &&
          std::exchange(searched, strings->size()) != strings->size()) {
        const StatusOr<std::set<Epoch>> seconds = search_(
            {.bucket = request_.bucket, .condition = condition, .now = {}, .chunks = chunks});
        std::erase_if(chunks, [&](const ChunkInfo& chunk) {
          return seconds.ok() && !seconds->contains(chunk.key.epoch);
        });
      }
      const auto end = std::ranges::next(chunks.begin(), kChunksAtOnce, chunks.end());
      RETURN_IF_ERROR(ReadChunks(request_.bucket, {chunks.begin(), end}, erase));
      chunks.erase(chunks.begin(), end);
    }
  }
  return OkStatus();
}

// Also an unchanged state is stored again. That makes an evaluation fail which has read the events
// before their deletion, and is yet to store its rows.
StatusOr<bool> AlertPurge::CleanNewestState(const Alert& alert, const ErasedRows& rows) {
  constexpr int kMaxAttempts = 5;
  VersionedDocument records(store_, kAlertStateBucket);
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    ASSIGN_OR_RETURN(std::optional<AlertRecord> record, ReadAlertRecord(store_, alert));
    if (!record) return false;
    const bool has_changed = rows.Clean(alert.name, &record->state);
    if (!has_changed && record->NextSecond() > store_->NowSeconds() + 1) return false;
    if (has_changed) ++record->state.erasures;
    const Status stored =
        records
            .Store(AlertRecordKey(alert, record->NextSecond()), EncodeAlertState(record->state), {})
            .status();
    // Deleting is what frees a full disk.
    if (!has_changed && stored.code() == StatusCode::kResourceExhausted) return false;
    if (stored.code() == StatusCode::kAborted) continue;
    RETURN_IF_ERROR(stored);
    return has_changed;
  }
  return Unavailable("the state of alert {} keeps changing", alert.name);
}

Status AlertPurge::RemoveOldStates(const std::string& alert, const ErasedRows& rows) {
  ASSIGN_OR_RETURN(const std::vector<ChunkInfo> records,
                   ListChunks(store_, kAlertStateBucket, kEveryEpoch,
                              {.type = kAlertStateType, .subtype = alert}));
  std::vector<ChunkKey> keys;
  RETURN_IF_ERROR(ReadChunks(kAlertStateBucket, records, [&](const ChunkInfo& chunk, ByteSpan all) {
    AlertState state = DecodeAlertState(all.substr(0, all.find('\n'))).value_or(AlertState());
    if (!other_cells_.contains(chunk.key.cell) && rows.Clean(alert, &state)) {
      keys.push_back(chunk.key);
    }
    return OkStatus();
  }));
  return RemoveChunks(store_, kAlertStateBucket, keys);
}

// The history goes last, because a repeat learns from it which alerts have old states to remove.
Status AlertPurge::Finish() {
  if (request_.is_old() || !store_->FindBucket(kAlertStateBucket)) return OkStatus();
  RETURN_IF_ERROR(ReadAlerts());
  // The condition says nothing about the rows of other types.
  const bool decides = request_.where && !request_.filter.type && !request_.filter.subtype;
  ErasedRows rows(decides ? DeletedConditionOf(request_) : "", request_.now, request_.range);
  for (const Alert& alert : alerts_) rows.AddAlert(alert);
  ASSIGN_OR_RETURN(Strings strings, FindStringsOfDeleted());
  RETURN_IF_ERROR(EraseShared(&strings));
  rows.SetPrivateStrings(std::ranges::to<std::set>(std::views::keys(strings)),
                         first_deleted_.value_or(Epoch()));
  std::set<std::string> affected;  // names of alerts
  for (const Alert& alert : alerts_) {
    ASSIGN_OR_RETURN(const bool has_changed, CleanNewestState(alert, rows));
    if (has_changed) affected.insert(alert.name);
  }
  // An alert stores the history of an evaluation just after its state.
  if (!affected.empty()) pause_(std::chrono::seconds(1));
  const auto clean = [&rows](const ChunkKey& key, ByteSpan lines) {
    Bytes left;
    ForEachEvent(lines, [&](std::string_view line) {
      const std::string cleaned = rows.CleanHistoryEvent(key.subtype, line);
      if (!cleaned.empty()) left.append(cleaned).push_back('\n');
      return true;
    });
    return StatusOr<Bytes>(std::move(left));
  };
  std::vector<ChunkInfo> changed;
  RETURN_IF_ERROR(ReadHistory([&](const ChunkInfo& chunk, ByteSpan lines) {
    if (*clean(chunk.key, lines) == lines) return OkStatus();
    affected.insert(chunk.key.subtype);
    changed.push_back(chunk);
    return OkStatus();
  }));
  for (const std::string& alert : affected) RETURN_IF_ERROR(RemoveOldStates(alert, rows));
  for (const ChunkInfo& chunk : changed) {
    ChunkRewrite rewrite(&opener_, kAlertHistoryBucket, clean, kMaxRawChunkBytes);
    RETURN_IF_ERROR(rewrite.Add(chunk));
    RETURN_IF_ERROR(rewrite.Run());
  }
  return OkStatus();
}

}  // namespace carillon
