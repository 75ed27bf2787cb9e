#include "feed/documents.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/progress_key.h"
#include "base/model/second_digest.h"

namespace carillon {
namespace {

StatusOr<std::vector<StoredLine>> ReadListed(BucketStore* store, const std::string& bucket,
                                             const std::vector<ChunkInfo>& chunks) {
  std::vector<StoredLine> lines;
  if (chunks.empty()) return lines;
  const std::unique_ptr<ValueStream> values = store->GetChunks(bucket, chunks);
  for (const ChunkInfo& chunk : chunks) {
    ASSIGN_OR_RETURN(const SharedBytes value, values->Next());
    ASSIGN_OR_RETURN(Bytes line, DecodeChunkValue(value.view()));
    lines.push_back({chunk.key, std::move(line)});
  }
  return lines;
}

}  // namespace

std::set<ChunkKey> OutdatedProgress(const std::string& bucket,
                                    const std::vector<ChunkInfo>& chunks) {
  std::set<ChunkKey> outdated;
  for (std::size_t i = 0; i + 1 < chunks.size(); ++i) {
    const ChunkKey& key = chunks[i].key;
    if (IsProgressKey(bucket, key) && IsSameDocument(key, chunks[i + 1].key)) outdated.insert(key);
  }
  return outdated;
}

StatusOr<std::vector<StoredLine>> ReadLines(BucketStore* store, const std::string& bucket,
                                            const EpochRange& range, const ListFilter& filter) {
  constexpr int kMaxLists = 10;
  if (!store->FindBucket(bucket)) return std::vector<StoredLine>();
  ListFilter wanted = filter;
  wanted.takes_partial = true;
  for (int lists = 1;; ++lists) {
    ASSIGN_OR_RETURN(std::vector<ChunkInfo> chunks, ListChunks(store, bucket, range, wanted));
    const std::set<ChunkKey> outdated = OutdatedProgress(bucket, chunks);
    std::erase_if(chunks, [&](const ChunkInfo& chunk) { return outdated.contains(chunk.key); });
    StatusOr<std::vector<StoredLine>> lines = ReadListed(store, bucket, chunks);
    // A document that is gone since the list may have a successor.
    if (lines.status().code() != StatusCode::kNotFound || lists == kMaxLists) return lines;
  }
}

Status StoreLine(BucketStore* store, const std::string& bucket, const ChunkKey& key, ByteSpan lines,
                 const std::vector<ChunkKey>& replaced) {
  Bytes value = EncodeChunkValue(lines);
  const ChunkInfo info{.key = key,
                       .events = ForEachEvent(lines, [](std::string_view) { return true; }),
                       .raw_bytes = lines.size(),
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  RETURN_IF_ERROR(store->PutChunk(bucket, key, std::move(value)));
  Commit commit{.bucket = bucket, .epoch = key.epoch, .dc = key.dc, .chunks = {info}};
  for (const ChunkKey& old : replaced) commit.chunks.push_back(RemovalLine(old));
  return store->CommitSecond(std::move(commit));
}

StatusOr<VersionsBySecond> ListVersions(BucketStore* store, const std::string& bucket,
                                        const ChunkKey& name, const EpochRange& range) {
  ASSIGN_OR_RETURN(
      std::vector<ChunkInfo> chunks,
      ListChunks(
          store, bucket, range,
          {.dc = name.dc, .type = name.type, .subtype = name.subtype, .takes_partial = true}));
  VersionsBySecond versions;
  for (ChunkInfo& chunk : chunks) {
    if (chunk.key.cell == name.cell) versions[chunk.key.epoch.value()].push_back(std::move(chunk));
  }
  return versions;
}

StatusOr<std::optional<std::uint64_t>> FindNewest(BucketStore* store, const std::string& bucket,
                                                  const ChunkKey& name, const EpochRange& range) {
  constexpr std::uint64_t kFirstSpan = 256;  // seconds
  std::uint64_t limit = range.limit.value();
  for (std::uint64_t span = kFirstSpan; limit > range.first.value(); span *= 8) {
    const std::uint64_t first = std::max(range.first.value(), limit - std::min(limit, span));
    ASSIGN_OR_RETURN(const VersionsBySecond found,
                     ListVersions(store, bucket, name, EpochsFrom(first, limit)));
    if (!found.empty()) return std::optional(found.rbegin()->first);
    limit = first;
  }
  return std::optional<std::uint64_t>();
}

StatusOr<StoredDocument> ReadDocument(BucketStore* store, const std::string& bucket,
                                      const std::vector<ChunkInfo>& versions) {
  StatusOr<std::vector<StoredLine>> read = ReadListed(store, bucket, {versions.back()});
  if (read.status().code() == StatusCode::kNotFound) {
    return Aborted("another node has replaced the stored document {} since it was listed",
                   ToString(versions.back().key));
  }
  RETURN_IF_ERROR(read.status());
  StoredDocument document{.lines = std::move(read->front().line), .versions = {}};
  for (const ChunkInfo& version : versions) document.versions.push_back(version.key);
  return document;
}

// A document may have been removed altogether. 0: none, or it cannot be listed now.
std::uint64_t VersionedDocument::LastRemovedVersion(ChunkKey name) const {
  const auto page = store_->ListSeconds(
      bucket_, EpochsFrom(name.epoch.value(), name.epoch.value() + 1),
      {.dc = name.dc, .type = name.type, .subtype = name.subtype, .takes_partial = true});
  std::uint64_t last = 0;
  if (!page.ok()) return last;
  for (const ChunkKey& removed : page->removed) {
    if (removed.cell == name.cell) last = std::max(last, removed.number);
  }
  return last;
}

// The removal of a version refuses a former owner's write of that version, but a merge forgets the
// removal after two days.
Status VersionedDocument::CheckNoNewerVersion(const ChunkKey& name, std::uint64_t known) {
  constexpr std::uint64_t kTrustSeconds = 600;
  const std::uint64_t now = store_->NowSeconds();
  std::erase_if(written_at_, [&](const auto& one) {
    return one.second + kTrustSeconds <= now || IsFromFuture(one.second, now);
  });
  if (!IsProgressKey(bucket_, name) || written_at_.contains(name)) return OkStatus();
  const std::uint64_t second = name.epoch.value();
  ASSIGN_OR_RETURN(const VersionsBySecond listed,
                   ListVersions(store_, bucket_, name, EpochsFrom(second, second + 1)));
  if (listed.empty() || listed.begin()->second.back().key.number <= known) return OkStatus();
  return Aborted("another node has written {}, the next version of a stored document, first",
                 ToString(listed.begin()->second.back().key));
}

StatusOr<ChunkKey> VersionedDocument::Store(ChunkKey key, ByteSpan lines,
                                            const std::vector<ChunkKey>& stored) {
  key.number = 0;
  const ChunkKey name = key;
  std::vector<ChunkKey> replaced = stored;
  key.number = stored.empty() ? 1 : stored.back().number + 1;
  RETURN_IF_ERROR(CheckNoNewerVersion(name, key.number - 1));
  // A node that died, or is slow, has put this one without committing it: it never will.
  if (const auto taken = taken_.find(name); taken != taken_.end() && taken->second >= key.number) {
    key.number = taken->second;
    replaced.push_back(key);
    ++key.number;
  }
  const Status status = StoreLine(store_, bucket_, key, lines, replaced);
  const StatusCode code = status.code();
  if (code == StatusCode::kAlreadyExists || code == StatusCode::kNotFound ||
      code == StatusCode::kFailedPrecondition) {
    taken_[name] = std::max(key.number, LastRemovedVersion(name));
    return Aborted("another node has written {}, the next version of a stored document, first",
                   ToString(key));
  }
  RETURN_IF_ERROR(status);
  taken_.erase(name);
  if (IsProgressKey(bucket_, name)) written_at_[name] = store_->NowSeconds();
  return key;
}

StatusOr<DefinitionCache::Lines> DefinitionCache::Read(Duration max_age, bool allow_partial) {
  Known known;
  {
    const std::lock_guard lock(mutex_);
    known = known_;
  }
  const Instant now = store_->clock().Now();
  if (known.lines != nullptr && now - known.listed_at < max_age) return known.lines;
  const ListFilter filter{.dc = "1", .takes_partial = true, .allow_partial = allow_partial};
  SecondsAnswer page;
  if (store_->FindBucket(bucket_)) {
    ASSIGN_OR_RETURN(page, store_->ListSeconds(bucket_, kDefinitionsSecond, filter));
  }
  if (allow_partial && page.partial && known.lines != nullptr) return known.lines;
  std::uint64_t revision = 0;
  for (const Second& second : page.seconds) revision = DigestWith(revision, second);
  if (known.lines == nullptr || revision != known.revision) {
    ASSIGN_OR_RETURN(std::vector<StoredLine> lines,
                     ReadLines(store_, bucket_, kDefinitionsSecond, filter));
    known.lines = std::make_shared<const std::vector<StoredLine>>(std::move(lines));
  }
  const std::lock_guard lock(mutex_);
  if (known_.listed_at <= now) known_ = {known.lines, revision, now};
  return known.lines;
}

sql::Views ViewsOf(const std::vector<StoredLine>& lines) {
  sql::Views views;
  for (const StoredLine& one : lines) {
    if (one.key.type != kViewType) continue;
    auto view = sql::DecodeView(one.line);  // one that is unreadable hinders no other
    if (view.ok()) views.insert_or_assign(std::move(view->first), std::move(view->second));
  }
  return views;
}

StatusOr<sql::Views> ReadViews(DefinitionCache* lines, Duration max_age) {
  ASSIGN_OR_RETURN(const DefinitionCache::Lines all, lines->Read(max_age));
  return ViewsOf(*all);
}

}  // namespace carillon
