#pragma once

#include <cstdint>
#include <string_view>

#include "base/model/bucket.h"

// The buckets in which the cluster keeps its own data (*system buckets*). Their names are reserved,
// but earlier versions let users create buckets with these names. Such a bucket counts as a user's
// if its ttl is not the one that the cluster would give it (IsSystemTtl). Pure.
namespace carillon {

// The names of some buckets that store definitions. Two more system buckets are named elsewhere:
// kViewsBucket in query/plan/view.h, and kDictionaryBucket in base/chunk/dictionary.h.
inline constexpr char kHooksBucket[] = "hooks";
inline constexpr char kGroupsBucket[] = "groups";
inline constexpr char kAlertRulesBucket[] = "alert-rules";
inline constexpr char kSavedItemsBucket[] = "saved-items";
// The results of each alert's last evaluations. Only nodes write it.
inline constexpr char kAlertStateBucket[] = "alert-state";
inline constexpr std::uint64_t kAlertStateTtlSeconds = std::uint64_t{3} * 86'400;
inline constexpr char kJobsBucket[] = "jobs";
// The max_chunk_bytes with which the cluster creates its own bucket `jobs`. In version 0.2.0, users
// could create a bucket of that name, also without a ttl, and write to it without the `admin`
// permission. This unusual value tells the cluster's bucket from such a user's bucket.
inline constexpr std::uint32_t kJobsMaxChunkBytes = 1'048'573;
// The system bucket that stores the status reports of replications and backups. Only nodes write to
// it.
inline constexpr char kCopyStatusBucket[] = "copy-status";
inline constexpr std::uint64_t kCopyStatusTtlSeconds = std::uint64_t{15} * 86'400;
// "claims-3600s" holds the event ids that collectors have seen in the last 3600 seconds.
inline constexpr std::string_view kClaimsBucketPrefix = "claims-";

// Whether the bucket stores definitions, such as views or hooks, under epoch 0. Only nodes may
// write them. Such a bucket has no ttl.
constexpr bool HasDefinitions(std::string_view bucket) {
  return bucket == "views" || bucket == kHooksBucket || bucket == kGroupsBucket ||
         bucket == kJobsBucket || bucket == kAlertRulesBucket || bucket == kSavedItemsBucket;
}

// Whether nodes act on what the bucket holds, so that writing to it needs the right `admin`.
constexpr bool SteersNodes(std::string_view bucket) {
  return HasDefinitions(bucket) || bucket == kCopyStatusBucket || bucket == kAlertStateBucket;
}

// Whether `name` is reserved for one of the buckets in which the cluster keeps its own data.
constexpr bool IsSystemBucket(std::string_view name) {
  const bool is_claims =
      name.starts_with(kClaimsBucketPrefix) && name.ends_with('s') &&
      name.find_first_not_of("0123456789", kClaimsBucketPrefix.size()) == name.size() - 1;
  return SteersNodes(name) || name == "dictionaries" || is_claims;
}

// Whether `ttl_seconds` is the ttl that the cluster gives its own bucket `name` when it creates it.
inline bool IsSystemTtl(std::string_view name, std::uint64_t ttl_seconds) {
  if (HasDefinitions(name)) return ttl_seconds == 0;
  if (name == "dictionaries") return ttl_seconds == 0 || ttl_seconds == kMaxTtlSeconds;
  if (name == kCopyStatusBucket) return ttl_seconds == kCopyStatusTtlSeconds;
  if (name == kAlertStateBucket) return ttl_seconds == kAlertStateTtlSeconds;
  return name == fmt::format("{}{}s", kClaimsBucketPrefix, ttl_seconds);
}

// Whether an existing bucket is one in which the cluster keeps its own data, rather than a user's
// bucket of the same name, as far as its properties show.
inline bool IsSystemBucket(std::string_view name, const BucketProperties& properties) {
  if (name == kJobsBucket && properties.max_chunk_bytes != kJobsMaxChunkBytes) return false;
  return IsSystemTtl(name, properties.ttl_seconds);
}

}  // namespace carillon
