#include "tools/riak/request.h"

#include "base/hash.h"
#include "base/text/json_writer.h"

namespace carillon::riak {
namespace {

std::string Quoted(std::string_view name) {
  return JsonString(name.substr(0, kMaxChunkKeyBytes));
}

}  // namespace

std::string_view NameOf(Bucket bucket) {
  return bucket == Bucket::kData ? "data" : "metadata";
}

std::string Request::KeyText() const {
  return bucket == Bucket::kData ? ToString(key) : ManifestKey(key.epoch, key.dc);
}

Status CheckBucketType(std::string_view type) {
  if (type.empty() || type == "default") return OkStatus();
  return Unimplemented("there is no bucket type {}; use the type default", Quoted(type));
}

StatusOr<Request> RequestAt(Request::Kind kind, const Location& location) {
  RETURN_IF_ERROR(CheckBucketType(location.type));
  const bool is_data = location.bucket == NameOf(Bucket::kData);
  if (!is_data && location.bucket != NameOf(Bucket::kMetadata)) {
    return Unimplemented(
        "there is no bucket {}; use data and metadata, and run a gateway with --bucket for each "
        "bucket of Carillon",
        Quoted(location.bucket));
  }
  Request request{.kind = kind, .bucket = is_data ? Bucket::kData : Bucket::kMetadata};
  if (kind < Request::Kind::kGet) return request;
  const StatusOr<ChunkKey> key =
      is_data ? ParseChunkKey(location.key) : ParseMetadataKey(location.key);
  if (!key.ok()) {
    return InvalidArgument("invalid key {}: {}; use a key such as {}", Quoted(location.key),
                           Message(key.status()),
                           is_data ? "1428415043:1:cell0:WEB:app:chunk0" : "1428415043-1");
  }
  request.key = *key;
  return request;
}

std::string TagOf(const Content& content) {
  return fmt::format("{:016x}", Hash64(content.value));
}

Status Unsupported(Feature feature) {
  const auto refuse = [](std::string_view what, std::string_view instead) {
    return Unimplemented("Carillon does not support {}; use {}", what, instead);
  };
  switch (feature) {
    case Feature::kIndexes:
      return refuse("secondary indexes", "carillon sql, which filters on any field of the events");
    case Feature::kLinks:
      return refuse("links", "a field of the events, and carillon sql to follow it");
    case Feature::kUserMetadata:
      return refuse("user metadata", "fields of the events");
    case Feature::kMapReduce:
      return refuse("MapReduce", "carillon sql, which runs on the nodes");
    case Feature::kSearch:
      return refuse("Riak's search", "carillon sql with LIKE or a regular expression");
    case Feature::kDataTypes:
      return refuse("counters, sets, and maps", "carillon view to keep counts and sums of events");
    case Feature::kSettingProperties:
      return refuse("changing properties through Riak's protocols",
                    "carillon bucket set, and carillon hook for commit hooks");
    case Feature::kSecurity:
      return refuse("Riak's TLS and logins",
                    "a plain connection to the gateway, and carillon login for the gateway itself");
    case Feature::kTimeSeries:
      return refuse("the tables of Riak TS", "carillon sql");
  }
  return Internal("internal error: unknown Riak feature");
}

}  // namespace carillon::riak
