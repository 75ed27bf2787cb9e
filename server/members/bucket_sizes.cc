#include "server/members/bucket_sizes.h"

#include <algorithm>
#include <utility>

#include <simdjson.h>

#include "base/claim.h"
#include "base/epoch_set.h"
#include "base/json_writer.h"

namespace carillon {
namespace {}  // namespace

void BucketSize::Add(const BucketSize& other) {
  events += other.events;
  raw_bytes += other.raw_bytes;
  value_bytes += other.value_bytes;
  if (other.first) first = first ? std::min(*first, *other.first) : *other.first;
}

std::string EncodeSizes(const SizesByBucket& sizes) {
  JsonWriter json;
  json.BeginObject();
  for (const auto& [bucket, size] : sizes) {
    json.Key(bucket).BeginObject().Field("events", size.events);
    json.Field("raw_bytes", size.raw_bytes).Field("value_bytes", size.value_bytes).Key("first");
    size.first ? json.Number(size.first->value()) : json.Null();
    json.EndObject();
  }
  return json.EndObject().Take();
}

Status AddSizes(std::string_view text, SizesByBucket* sizes) {
  simdjson::dom::parser parser;
  simdjson::dom::object buckets;
  if (parser.parse(simdjson::padded_string(text)).get(buckets) != simdjson::SUCCESS) {
    return DataLoss("malformed report of bucket sizes");
  }
  for (const auto& [name, value] : buckets) {
    const auto number = [&value = value](std::string_view key) {
      std::uint64_t found = 0;
      return value[key].get(found) == simdjson::SUCCESS ? found : 0;
    };
    BucketSize size{.events = number("events"),
                    .raw_bytes = number("raw_bytes"),
                    .value_bytes = number("value_bytes"),
                    .first = {}};
    if (size.events > 0) size.first = Epoch(number("first"));
    (*sizes)[std::string(name)].Add(size);
  }
  return OkStatus();
}

StatusOr<BucketSize> BucketSizes::Read(const HourKey& hour) const {
  const auto& [partition, bucket, number] = hour;
  ManifestScan scan{
      .partitions = {partition},
      .bucket = bucket,
      .range = {.first = Epoch(number * kHourSeconds), .limit = Epoch((number + 1) * kHourSeconds)},
      .dc = {}};
  BucketSize size;
  while (true) {
    ASSIGN_OR_RETURN(ManifestPage page, store_->ScanManifests(scan));
    for (Second& second : page.seconds) {
      LeaveOutRemoved(&second.chunks);
      for (const ChunkInfo& chunk : second.chunks) {
        size.Add({.events = chunk.events,
                  .raw_bytes = chunk.raw_bytes,
                  .value_bytes = chunk.value_bytes,
                  .first = second.epoch});
      }
    }
    if (!page.next_from) return size;
    scan.range.first = *page.next_from;
  }
}

StatusOr<SizesByBucket> BucketSizes::Count(const std::vector<PartitionId>& partitions,
                                           const std::atomic<bool>& is_cancelled) {
  std::map<HourKey, Hour> hours;
  SizesByBucket sizes;
  for (const PartitionId partition : partitions) {
    ASSIGN_OR_RETURN(const std::vector<HourDigest> digests, store_->ListDigests(partition));
    for (const HourDigest& line : digests) {
      if (IsClaimSlot(line.hour)) continue;
      if (is_cancelled) return Cancelled("the node is shutting down");
      HourKey key(partition, line.bucket, line.hour);
      Hour hour{.digest = line.digest, .size = {}};
      const auto kept = hours_.find(key);
      if (kept != hours_.end() && kept->second.digest == line.digest) {
        hour.size = kept->second.size;
      } else {
        ASSIGN_OR_RETURN(hour.size, Read(key));
      }
      sizes[line.bucket].Add(hour.size);
      hours.emplace(std::move(key), hour);
    }
  }
  hours_ = std::move(hours);
  return sizes;
}

}  // namespace carillon
