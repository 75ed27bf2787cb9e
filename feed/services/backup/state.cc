#include "feed/services/backup/state.h"

#include <algorithm>

#include "base/chunk/dictionary.h"
#include "base/coding.h"
#include "base/model/bucket_codec.h"
#include "base/model/chunk_key.h"
#include "base/model/system_buckets.h"
#include "feed/services/backup/envelope.h"
#include "query/plan/view.h"

namespace carillon::backup {
namespace {

constexpr std::string_view kStateMagic = "CRLNBST3";
// These formats are only read. Both lack log columns, and format 1 lacks the later properties.
constexpr std::string_view kStateMagicOfFormat2 = "CRLNBST2";
constexpr std::string_view kStateMagicOfFormat1 = "CRLNBST1";
constexpr std::string_view kIdentityMagic = "CRLNBAK1";

void PutSavedBucket(Bytes* out, const SavedBucket& bucket) {
  const BucketProperties& properties = bucket.properties;
  PutString(out, bucket.life.name);
  for (const std::uint64_t number : std::initializer_list<std::uint64_t>{
           bucket.life.number, properties.n_val, properties.w, properties.ttl_seconds,
           static_cast<std::uint64_t>(properties.sync), properties.max_chunk_bytes,
           properties.quota_bytes_per_second, bucket.has_events ? 1U : 0U, bucket.removed_at}) {
    PutVarint(out, number);
  }
  PutVarint(out, properties.rack_quorum ? 1 : 0);
  PutVarint(out, properties.columns ? 1 : 0);
  PutString(out, properties.pinned_fields);
}

// nullopt: a field is out of its range.
std::optional<SavedBucket> TakeSavedBucket(Decoder* decoder, bool with_later) {
  bool is_valid = true;
  const auto take = [&](std::uint64_t max) {
    const std::uint64_t number = decoder->Varint();
    is_valid = is_valid && number <= max;
    return static_cast<std::uint32_t>(std::min(number, max));
  };
  SavedBucket bucket{
      .life = {.name = std::string(decoder->String()), .number = decoder->Varint()},
      .properties = {.n_val = take(kMaxReplicas),
                     .w = take(kMaxReplicas),
                     .ttl_seconds = decoder->Varint(),
                     .sync = static_cast<SyncMode>(take(static_cast<std::uint64_t>(SyncMode::kOs))),
                     .max_chunk_bytes = take(kMaxChunkBytesLimit),
                     .quota_bytes_per_second = decoder->Varint()},
      .has_events = take(1) == 1,
      .removed_at = decoder->Varint()};
  bucket.properties = WithLaterProperties(bucket.properties);
  if (with_later) {
    bucket.properties.rack_quorum = take(1) == 1;
    bucket.properties.columns = take(1) == 1;
    bucket.properties.pinned_fields = decoder->String();
  }
  is_valid = is_valid && bucket.removed_at <= kMaxEpoch &&
             CheckName("bucket", bucket.life.name).ok() && Validate(bucket.properties).ok();
  return is_valid ? std::optional(bucket) : std::nullopt;
}

}  // namespace

bool SavedBucket::is_system() const {
  return IsSystemBucket(life.name) && IsSystemBucket(life.name, properties);
}

bool IsViewPiece(const ChunkKey& key) {
  return key.cell.starts_with("view") && IsTypeOfViewRows(key.type);
}

const SavedBucket* SavedState::FindBucket(const std::string& name) const {
  const auto found = std::ranges::find_if(buckets, [&](const SavedBucket& bucket) {
    return bucket.removed_at == 0 && bucket.life.name == name;
  });
  return found == buckets.end() ? nullptr : &*found;
}

const SavedBucket* SavedState::FindLife(const BucketLife& life) const {
  const auto found = std::ranges::find(buckets, life, &SavedBucket::life);
  return found == buckets.end() ? nullptr : &*found;
}

StatusOr<std::vector<SavedBucket>> SavedState::BucketsWithEvents(const std::string& name) const {
  std::vector<SavedBucket> found;
  std::ranges::copy_if(buckets, std::back_inserter(found), [&](const SavedBucket& bucket) {
    return bucket.has_events && (name.empty() || bucket.life.name == name);
  });
  if (name.empty() || !found.empty()) return found;
  return NotFound("the backup has no events of a bucket '{}'", name);
}

bool IsWorthSaving(const std::string& name, const BucketProperties& properties) {
  if (name == kDictionaryBucket) return false;
  return !IsSystemBucket(name) || !IsSystemBucket(name, properties) || name == kViewsBucket ||
         name == kHooksBucket || name == kGroupsBucket || name == kAlertRulesBucket ||
         name == kSavedItemsBucket;
}

BucketProperties WithLaterProperties(const BucketProperties& bucket, BucketProperties other) {
  other.n_val = bucket.n_val;
  other.w = bucket.w;
  other.ttl_seconds = bucket.ttl_seconds;
  other.sync = bucket.sync;
  other.max_chunk_bytes = bucket.max_chunk_bytes;
  other.quota_bytes_per_second = bucket.quota_bytes_per_second;
  return other;
}

BucketChange ChangeOfNewBucket(const BucketProperties& to) {
  BucketChange change{
      to.n_val, to.w, to.ttl_seconds, to.sync, to.max_chunk_bytes, to.quota_bytes_per_second};
  change.rack_quorum = to.rack_quorum;
  change.columns = to.columns;
  change.pinned_fields = to.pinned_fields;
  change.log_columns = to.log_columns;
  return change;
}

std::optional<SavedState> NextState(const SavedState& last, const SeenState& seen,
                                    const std::optional<std::string>& only_bucket,
                                    std::uint64_t now) {
  if (seen.version < last.version) return std::nullopt;
  SavedState next{.version = last.version, .buckets = last.buckets, .accounts = seen.accounts};
  std::map<std::string, std::uint64_t> lives;
  for (SavedBucket& bucket : next.buckets) {
    lives[bucket.life.name] = bucket.life.number;
    if (bucket.removed_at == 0 && !seen.buckets.contains(bucket.life.name)) bucket.removed_at = now;
  }
  for (const auto& [name, properties] : seen.buckets) {
    if (last.FindBucket(name) != nullptr) continue;
    next.buckets.push_back({.life = {.name = name, .number = lives[name] + 1}, .properties = {}});
  }
  for (SavedBucket& bucket : next.buckets) {
    if (bucket.removed_at != 0) continue;
    const std::string& name = bucket.life.name;
    bucket.properties = seen.buckets.at(name);
    bucket.has_events = bucket.has_events || (IsWorthSaving(name, bucket.properties) &&
                                              only_bucket.value_or(name) == name);
  }
  std::ranges::sort(next.buckets, {}, &SavedBucket::life);
  if (next == last) return std::nullopt;
  next.version = seen.version;
  return next;
}

Bytes EncodeState(const SavedState& state) {
  Bytes out;
  PutVarint(&out, state.version.generation);
  PutVarint(&out, state.version.version);
  PutVarint(&out, state.buckets.size());
  for (const SavedBucket& bucket : state.buckets) PutSavedBucket(&out, bucket);
  PutVarint(&out, state.accounts ? 1 : 0);
  if (state.accounts) {
    PutString(&out, state.accounts->users);
    PutString(&out, state.accounts->tenants);
  }
  for (const SavedBucket& bucket : state.buckets)
    PutLogColumns(&out, bucket.properties.log_columns);
  return Wrap(kStateMagic, out);
}

StatusOr<SavedState> DecodeState(ByteSpan file) {
  std::string_view magic = kStateMagic;
  for (const std::string_view earlier : {kStateMagicOfFormat1, kStateMagicOfFormat2}) {
    if (file.starts_with(earlier)) magic = earlier;
  }
  const bool with_later = magic != kStateMagicOfFormat1;
  ASSIGN_OR_RETURN(const ByteSpan content, Unwrap(magic, file));
  Decoder decoder(content);
  SavedState state;
  state.version = {.generation = decoder.Varint(), .version = decoder.Varint()};
  for (std::uint64_t left = decoder.Varint(); left > 0; --left) {
    const std::optional<SavedBucket> bucket = TakeSavedBucket(&decoder, with_later);
    if (!bucket || (!state.buckets.empty() && state.buckets.back().life >= bucket->life)) {
      return DataLoss("the backup's state file is malformed at bucket {}",
                      state.buckets.size() + 1);
    }
    state.buckets.push_back(*bucket);
  }
  if (decoder.Varint() != 0) {
    state.accounts = {.users = Bytes(decoder.String()), .tenants = Bytes(decoder.String())};
  }
  if (magic == kStateMagic) {
    for (SavedBucket& bucket : state.buckets)
      bucket.properties.log_columns = TakeLogColumns(&decoder);
  }
  if (!decoder.Done())
    return DataLoss("the backup's state file is malformed after the list of buckets");
  return state;
}

Bytes EncodeIdentity(const Uuid& cluster) {
  Bytes out;
  PutUuid(&out, cluster);
  return Wrap(kIdentityMagic, out);
}

StatusOr<Uuid> DecodeIdentity(ByteSpan file) {
  ASSIGN_OR_RETURN(const ByteSpan content, Unwrap(kIdentityMagic, file));
  Decoder decoder(content);
  const Uuid cluster = TakeUuid(&decoder);
  if (!decoder.Done())
    return DataLoss("the backup's identity file is malformed: {} bytes", file.size());
  return cluster;
}

}  // namespace carillon::backup
