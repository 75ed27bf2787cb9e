#include "tools/carillon/definitions.h"

#include <algorithm>
#include <map>

#include <simdjson.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/random.h"
#include "query/sql.h"
#include "tools/carillon/second_list.h"

namespace carillon {
namespace {

// A chunk that is gone since the list may have a successor: the second is then listed again.
Status ReadSecond(Client* client, const std::string& bucket, Second second, std::string_view type,
                  std::vector<Definition>* all) {
  constexpr int kMaxLists = 10;
  std::map<ChunkKey, Bytes> lines;  // that were read, of any list
  for (int lists = 1;; ++lists) {
    bool is_whole = true;
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.key.type != type || lines.contains(chunk.key)) continue;
      const StatusOr<Bytes> value = client->GetChunk(bucket, chunk.key);
      if (value.status().code() == StatusCode::kNotFound) {
        is_whole = false;
        continue;
      }
      RETURN_IF_ERROR(value.status());
      ASSIGN_OR_RETURN(lines[chunk.key], DecodeChunkValue(*value));
    }
    if (is_whole || lists == kMaxLists) break;
    ASSIGN_OR_RETURN(SecondsPage page,
                     client->ListSeconds({.bucket = bucket,
                                          .range = {.first = second.epoch,
                                                    .limit = Epoch(second.epoch.value() + 1)},
                                          .filter = {.dc = second.dc}}));
    if (page.seconds.empty()) return OkStatus();
    second = std::move(page.seconds.front());
  }
  for (const ChunkInfo& chunk : second.chunks) {
    if (auto line = lines.extract(chunk.key)) all->push_back({chunk.key, std::move(line.mapped())});
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::vector<Definition>> ReadDefinitions(Client* client, const std::string& bucket,
                                                  const EpochRange& range, std::string_view type) {
  std::vector<Definition> all;
  ASSIGN_OR_RETURN(const std::vector<NamedBucket> buckets, client->ListBuckets());
  const bool has_any = std::any_of(buckets.begin(), buckets.end(),
                                   [&](const NamedBucket& one) { return one.name == bucket; });
  if (!has_any) return all;
  const auto read = [&](const Second& second) {
    return ReadSecond(client, bucket, second, type, &all);
  };
  RETURN_IF_ERROR(ForEachSecond(client, {.bucket = bucket, .range = range}, read));
  return all;
}

Status Define(Client* client, const std::string& bucket, const std::string& type,
              const std::string& subtype, const std::string& line) {
  if (!simdjson::validate_utf8(line)) {
    return InvalidArgument("{} {} contains a string that is not valid UTF-8", type, subtype);
  }
  constexpr std::uint64_t kForever = 0;
  const Status made = client->CreateBucket(bucket, {.ttl_seconds = kForever}).status();
  if (made.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(made);
  Bytes value = EncodeChunkValue(line);
  constexpr std::uint64_t kNumbers = std::uint64_t{1} << 62;
  const ChunkInfo info{.key = {Epoch(0), "1", bucket, type, subtype, RandomSeed() % kNumbers},
                       .events = 1,
                       .raw_bytes = line.size(),
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  RETURN_IF_ERROR(client->PutChunk(bucket, info.key, SharedBytes(std::move(value))).status());
  return client->CommitSecond(
      {.bucket = bucket, .epoch = info.key.epoch, .dc = info.key.dc, .chunks = {info}});
}

Status Undefine(Client* client, const std::string& bucket, const ChunkKey& key) {
  return client->CommitSecond(
      {.bucket = bucket, .epoch = key.epoch, .dc = key.dc, .chunks = {RemovalLine(key)}});
}

bool DefinedView::IsOf(const std::string& bucket) const {
  const auto query = sql::ParseSql(view.sql, {});
  return query.ok() && (*query)->bucket == bucket;
}

StatusOr<std::vector<DefinedView>> ReadDefinedViews(Client* client) {
  ASSIGN_OR_RETURN(const std::vector<Definition> lines,
                   ReadDefinitions(client, kViewsBucket, kFirstSecond, kViewType));
  std::vector<DefinedView> all;
  for (const Definition& one : lines) {
    auto view = sql::DecodeView(one.line);  // one that is unreadable hinders no other
    if (view.ok()) all.push_back({std::move(view->first), std::move(view->second), one.key});
  }
  std::sort(all.begin(), all.end(),
            [](const DefinedView& a, const DefinedView& b) { return a.name < b.name; });
  return all;
}

StatusOr<DefinedView> FindView(Client* client, const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<DefinedView> all, ReadDefinedViews(client));
  for (const DefinedView& one : all) {
    if (one.name == name) return one;
  }
  return NotFound("no view '{}': see carillon view list", name);
}

}  // namespace carillon
