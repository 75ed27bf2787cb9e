#include "feed/jobs/dictionary_purge.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "base/chunk/common_text.h"
#include "base/hash.h"
#include "feed/jobs/recompression.h"
#include "feed/jobs/unsent_chunks.h"

namespace carillon {
namespace {

constexpr Duration kPurgePause = std::chrono::seconds(1);

// Calls `visit` with each word of `text`, and with the text from each word to the end of the next.
void ForEachTerm(ByteSpan text, const std::function<void(ByteSpan)>& visit) {
  std::optional<ByteSpan> last;
  ForEachWord(text, [&](ByteSpan word) {
    visit(word);
    if (last) visit(ByteSpan(last->begin(), word.end()));
    last = word;
  });
}

// A dictionary joins its phrases without a separator, so a word may be the start or the end of what
// looks like a longer one.
absl::flat_hash_set<std::uint64_t> TermsOfDictionary(ByteSpan content) {
  constexpr std::size_t kMinJoinedBytes = 6;  // shorter parts would match by chance
  absl::flat_hash_set<std::uint64_t> terms;
  ForEachTerm(content, [&](ByteSpan term) { terms.insert(Hash64(term)); });
  ForEachWord(content, [&](ByteSpan word) {
    for (std::size_t size = kMinJoinedBytes; size < word.size(); ++size) {
      terms.insert({Hash64(word.substr(0, size)), Hash64(word.substr(word.size() - size))});
    }
  });
  return terms;
}

ChunkKey StreamOf(ChunkKey dictionary) {
  dictionary.number = 0;
  return dictionary;
}

// The chunks of `seconds` that a writer may have sampled, by stream.
std::map<ChunkKey, std::vector<ChunkInfo>> SmallChunksOf(const std::string& bucket,
                                                         const std::vector<Second>& seconds) {
  std::map<ChunkKey, std::vector<ChunkInfo>> small;
  for (const Second& second : seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.value_bytes > kMaxValueWithDictionary) continue;
      small[DictionaryKeyOf(chunk.key, bucket, 0)].push_back(chunk);
    }
  }
  return small;
}

// Passes the events of each chunk, or why it has none, to `visit`, while that returns true.
void ReadEventsWhile(ChunkOpener* opener, const std::string& bucket,
                     std::span<const ChunkInfo> chunks,
                     const std::function<bool(const StatusOr<Bytes>&)>& visit) {
  constexpr std::size_t kAtOnce = 1000;  // a request has a limited number of keys
  for (const auto some : chunks | std::views::chunk(kAtOnce)) {
    const std::unique_ptr<ValueStream> values =
        opener->store()->GetChunks(bucket, {some.begin(), some.end()});
    for (const ChunkInfo& chunk : some) {
      const StatusOr<SharedBytes> value = values->Next();
      if (!visit(value.ok() ? opener->Open(bucket, chunk.key, value->view()) : value.status())) {
        return;
      }
    }
  }
}

}  // namespace

DictionaryPurge::DictionaryPurge(JobHost* host, DeletionRequest request, bool is_new)
    : host_(host), store_(host->store()), request_(std::move(request)), opener_(store_) {
  if (!is_new) watched_.emplace();
}

// Null: the dictionary was removed meanwhile.
StatusOr<DictionaryPurge::Suspect*> DictionaryPurge::SuspectOf(const ChunkKey& dictionary) {
  std::map<ChunkKey, Suspect>& suspects = streams_[StreamOf(dictionary)].suspects;
  const auto known = suspects.find(dictionary);
  const bool is_watched = watched_->contains(dictionary);
  if (known != suspects.end() && is_watched) return &known->second;
  const auto value = store_->GetChunks(kDictionaryBucket, {{.key = dictionary}})->Next();
  if (value.status().code() == StatusCode::kNotFound) return nullptr;
  RETURN_IF_ERROR(value.status());
  const ByteSpan content = CommonTextIn(value->view());
  Suspect& suspect = suspects[dictionary];
  suspect.terms = TermsOfDictionary(content);
  const auto seek = [&](ByteSpan term) {
    if (suspect.terms.contains(Hash64(term))) suspect.sought.insert(Hash64(term));
  };
  // The events from which the dictionary has these values may have expired.
  ForEachWord(request_.where.value_or(""), seek);
  if (!is_watched) ForEachWord(content, seek);
  return &suspect;
}

Status DictionaryPurge::NoteStream(const ChunkKey& name, std::span<const ChunkInfo> chunks) {
  std::vector<ChunkKey> keys;
  for (auto next = watched_->lower_bound(name); next != watched_->end(); ++next) {
    if (StreamOf(*next) != name) break;
    keys.push_back(*next);
    RETURN_IF_ERROR(SuspectOf(*next).status());
  }
  if (keys.empty()) return OkStatus();
  Stream& stream = streams_.at(name);
  if (stream.first_changed == Epoch()) stream.first_changed = chunks.front().key.epoch;
  ReadEventsWhile(&opener_, request_.bucket, chunks, [&](const StatusOr<Bytes>& lines) {
    // A chunk that cannot be read must not hold up its deletion.
    if (!lines.ok()) {
      for (const ChunkKey& key : keys) watched_->erase(key);
      return false;
    }
    ForEachTerm(*lines, [&](ByteSpan term) {
      const std::uint64_t hash = Hash64(term);
      for (Suspect& suspect : std::views::values(stream.suspects)) {
        if (suspect.terms.contains(hash)) suspect.sought.insert(hash);
      }
    });
    return true;
  });
  return OkStatus();
}

Status DictionaryPurge::Note(const std::vector<Second>& seconds) {
  if (!watched_) {
    ASSIGN_OR_RETURN(const DictionaryStatuses all,
                     ListDictionaryStatuses(store_, DictionariesOfDeletion(request_)));
    watched_ = std::ranges::to<std::set>(all | std::views::transform(&DictionaryStatus::key));
  }
  if (watched_->empty()) return OkStatus();
  for (const auto& [name, chunks] : SmallChunksOf(request_.bucket, seconds)) {
    RETURN_IF_ERROR(NoteStream(name, chunks));
  }
  return OkStatus();
}

Status DictionaryPurge::Retire() {
  RETURN_IF_ERROR(Note({}));
  ASSIGN_OR_RETURN(DictionaryStatuses retired,
                   RetireDictionaries(store_, DictionariesOfDeletion(request_)));
  for (const DictionaryStatus& one : retired) RETURN_IF_ERROR(SuspectOf(one.key).status());
  retired_ = std::move(retired);
  return OkStatus();
}

// Drops the terms that the events of one page have, and the suspects that are cleared so.
Status DictionaryPurge::SearchPage(const ChunkKey& name, Stream* stream) {
  const EpochRange range = stream->unread->FirstIn({stream->first_changed, kEveryEpoch.limit})
                               .value_or(stream->unread->ranges().front());
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store_->ListSeconds(request_.bucket, range,
                                       {.dc = name.dc, .type = name.type, .with_hidden = true}));
  const std::vector<ChunkInfo> chunks = SmallChunksOf(request_.bucket, page.seconds)[name];
  Status failure;
  ReadEventsWhile(&opener_, request_.bucket, chunks, [&](const StatusOr<Bytes>& lines) {
    if (!lines.ok()) {
      if (!IsFinalJobError(lines.status())) failure = lines.status();
      return failure.ok();
    }
    ForEachTerm(*lines, [&](ByteSpan term) {
      const std::uint64_t hash = Hash64(term);
      for (Suspect& suspect : std::views::values(stream->suspects)) suspect.sought.erase(hash);
    });
    std::erase_if(stream->suspects, [](const auto& one) { return one.second.sought.empty(); });
    return !stream->suspects.empty();
  });
  RETURN_IF_ERROR(failure);
  stream->unread->Erase({range.first, std::min(range.limit, page.next_from.value_or(range.limit))});
  return OkStatus();
}

// Searches one page, or sets `doomed_` if the search is over.
Status DictionaryPurge::ChooseDoomed() {
  for (auto& [name, stream] : streams_) {
    std::erase_if(stream.suspects, [](const auto& one) { return one.second.sought.empty(); });
    if (!stream.unread) stream.unread.emplace(EpochSet()).Add(EpochsFrom(0, kMaxEpoch));
    if (!stream.suspects.empty() && !stream.unread->empty()) return SearchPage(name, &stream);
  }
  DictionaryStatuses doomed;
  for (const DictionaryStatus& one : *retired_) {
    if (!streams_.at(StreamOf(one.key)).suspects.contains(one.key)) continue;
    ASSIGN_OR_RETURN(const bool is_replicated, host_->IsReplicated(request_.bucket, one.key.dc));
    if (!is_replicated) doomed.push_back(one);
  }
  doomed_ = std::move(doomed);
  return OkStatus();
}

// A load of files seals nothing, so only its writes show that it is running.
StatusOr<bool> DictionaryPurge::IsBucketQuiet() {
  ASSIGN_OR_RETURN(const HoursAnswer before, store_->ListTokens(request_.bucket, kEveryEpoch));
  host_->Pause(kPurgePause);
  ASSIGN_OR_RETURN(const HoursAnswer after, store_->ListTokens(request_.bucket, kEveryEpoch));
  return before.tokens == after.tokens;
}

// Whether no further chunk can arrive that needs a doomed dictionary.
StatusOr<bool> DictionaryPurge::HaveWritersDropped() {
  ASSIGN_OR_RETURN(const bool is_quiet, IsBucketQuiet());
  for (const DictionaryStatus& one : *doomed_) {
    const Epoch dropped(one.retired_at + kWriterGraceSeconds);
    ASSIGN_OR_RETURN(const bool have_sent,
                     HaveWritersSent(host_, request_.bucket, one.key.dc, dropped));
    if (have_sent && (is_quiet || store_->NowSeconds() >= dropped.value())) continue;
    waits_for_ = DescribeWriters(one.key.dc, dropped) + ", because it removes their dictionary";
    return false;
  }
  return true;
}

StatusOr<bool> DictionaryPurge::RemoveDoomed() {
  ASSIGN_OR_RETURN(const Recompressed done,
                   Recompress(store_, *doomed_, recompressed_to_, kPurgePause));
  recompressed_to_ = done.next_from.value_or(Epoch());
  if (done.next_from) return false;
  bool are_removed = true;
  for (const DictionaryStatus& one : *doomed_) {
    const DictionaryFilter filter{request_.bucket, one.key.dc, one.key.cell, one.key.type,
                                  one.key.number};
    ASSIGN_OR_RETURN(const DictionaryStatuses left,
                     RemoveUnusedDictionaries(store_, filter, AwaitedWriters::kConnected));
    are_removed = are_removed && (left.empty() || left.front().kept_for.empty());
  }
  are_dropped_ = are_removed;  // else a writer has appeared
  return are_removed;
}

StatusOr<bool> DictionaryPurge::Step() {
  waits_for_.clear();
  if (!retired_) RETURN_IF_ERROR(Retire());
  if (!doomed_) RETURN_IF_ERROR(ChooseDoomed());
  if (!doomed_ || doomed_->empty()) return doomed_.has_value();
  if (!are_dropped_) {
    ASSIGN_OR_RETURN(are_dropped_, HaveWritersDropped());
    return false;
  }
  return RemoveDoomed();
}

}  // namespace carillon
