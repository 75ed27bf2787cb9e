#include "feed/jobs/job_floor.h"

#include <algorithm>
#include <utility>

#include <simdjson.h>

#include "base/model/progress_key.h"
#include "base/model/system_buckets.h"
#include "base/text/json_writer.h"
#include "feed/documents.h"

namespace carillon {
namespace {

std::string EncodeJobFloor(const JobFloor& floor) {
  JsonWriter json;
  json.BeginObject().Field("before", floor.before.value()).Key("kept").BeginArray();
  for (const std::string& name : floor.kept) json.Text(name);
  return json.EndArray().EndObject().Take() + "\n";
}

StatusOr<JobFloor> DecodeJobFloor(const std::string& line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  std::uint64_t before = 0;
  simdjson::dom::array kept;
  bool is_floor = object["before"].get(before) == simdjson::SUCCESS &&
                  object["kept"].get(kept) == simdjson::SUCCESS;
  JobFloor floor{.before = Epoch(before)};
  if (is_floor) {
    for (const simdjson::dom::element one : kept) {
      std::string_view name;
      is_floor = is_floor && one.get(name) == simdjson::SUCCESS;
      floor.kept.emplace(name);
    }
  }
  if (!is_floor) return DataLoss("malformed record of removed jobs: {}", line.substr(0, 100));
  return floor;
}

}  // namespace

ChunkKey JobFloorKey() {
  return {Epoch(1), "1", kJobsBucket, std::string(kProgressCheckpointType), "", 0};
}

StatusOr<JobFloor> ReadJobFloor(BucketStore* store) {
  const ChunkKey key = JobFloorKey();
  ASSIGN_OR_RETURN(
      const std::vector<ChunkInfo> versions,
      ListChunks(store, kJobsBucket, EpochsFrom(key.epoch.value(), key.epoch.value() + 1),
                 {.dc = key.dc, .type = key.type}));
  if (versions.empty()) return JobFloor();
  ASSIGN_OR_RETURN(StoredDocument document, ReadDocument(store, kJobsBucket, versions));
  ASSIGN_OR_RETURN(JobFloor floor, DecodeJobFloor(document.lines));
  floor.versions = std::move(document.versions);
  return floor;
}

Status RaiseJobFloor(BucketStore* store, Epoch before, const std::vector<ChunkKey>& staying,
                     JobFloor* floor) {
  // A floor in the future was stored while the clocks were ahead.
  const bool is_past = floor->before.value() <= store->NowSeconds();
  JobFloor raised{.before = is_past ? std::max(before, floor->before) : before};
  for (const ChunkKey& job : staying) {
    if (job.epoch < raised.before && !(is_past && floor->Covers(job))) {
      raised.kept.insert(job.subtype);
    }
  }
  VersionedDocument document(store, kJobsBucket);
  const auto attempt = [&] {
    return document.Store(JobFloorKey(), EncodeJobFloor(raised), floor->versions);
  };
  StatusOr<ChunkKey> version = attempt();
  if (version.status().code() == StatusCode::kAborted) {
    // A node may have died before it committed its version. The second attempt replaces that one.
    ASSIGN_OR_RETURN(const JobFloor newest, ReadJobFloor(store));
    if (newest.versions == floor->versions) version = attempt();
  }
  RETURN_IF_ERROR(version.status());
  raised.versions = {*version};
  *floor = std::move(raised);
  return OkStatus();
}

}  // namespace carillon
