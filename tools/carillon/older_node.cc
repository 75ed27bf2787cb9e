#include "tools/carillon/older_node.h"

#include <memory>
#include <thread>
#include <vector>

#include "base/chunk/chunk_codec.h"
#include "base/model/system_buckets.h"
#include "client/read/client_bucket_store.h"
#include "query/events/event_filter.h"

namespace carillon {
namespace {

// Whether `text` has `name` between characters that no name has.
bool MentionsName(std::string_view text, const std::string& name) {
  const auto is_in_name = [&](std::size_t at) {
    const bool is_escape = at > 0 && at < text.size() && text[at - 1] == '\\';
    return at < text.size() && !is_escape && CheckName("", text.substr(at, 1)).ok();
  };
  for (std::size_t at = text.find(name); at != text.npos; at = text.find(name, at + 1)) {
    if ((at == 0 || !is_in_name(at - 1)) && !is_in_name(at + name.size())) return true;
  }
  return false;
}

}  // namespace

StatusOr<RemovedSoFar> DeleteThroughOlderNode(
    Session* session, const DeletionRequest& request,
    const std::function<void(const RemovedSoFar&)>& report) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  const Filter filter{request.filter.dc.value_or(""), request.filter.cell.value_or(""),
                      request.filter.type.value_or(""), request.filter.subtype};
  if (!request.where) return RemoveRange(client, {request.bucket, request.range, filter}, report);
  ASSIGN_OR_RETURN(const NamedBucket bucket, session->FindBucket(request.bucket));
  ASSIGN_OR_RETURN(const std::unique_ptr<EventFilter> remaining, RemainingEventsOf(request));
  return RemoveEvents(
      client, {request.bucket, request.range, filter}, bucket.properties.max_chunk_bytes,
      [&](const ChunkKey& key, ByteSpan lines) { return remaining->Choose(key, lines); }, report);
}

Status CheckUnusedOnOlderNode(Session* session, const std::string& bucket) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  const auto refusal = [&](std::string_view user) {
    return FailedPrecondition(
        "{} may use bucket {}, and the contacted node is too old to check that: use a node of "
        "version 0.3.0 or later",
        user, bucket);
  };
  if (IsSystemBucket(bucket)) return refusal("the system");
  ASSIGN_OR_RETURN(const auto tenants, admin->Tenants());
  if (tenants) {
    for (const auto& [name, document] : tenants->section.tenants) {
      const bool is_used = bucket == kDefaultBucket || MentionsName(document.text, bucket);
      if (is_used) return refusal("tenant " + name);
    }
  }
  for (const char* const system : {"views", kHooksBucket, kGroupsBucket}) {
    const auto check = [&](const Second& second) -> Status {
      for (const ChunkInfo& chunk : second.chunks) {
        ASSIGN_OR_RETURN(const Bytes value, client->GetChunk(system, chunk.key));
        if (!MentionsName(DecodeChunkValue(value).value_or(""), bucket)) continue;
        return refusal(chunk.key.type + " " + chunk.key.subtype);
      }
      return OkStatus();
    };
    ClientBucketStore store(client);
    const Status status = ForEachSecond(&store, system, EpochsFrom(0, 1), {}, check);
    if (status.code() != StatusCode::kNotFound) RETURN_IF_ERROR(status);
  }
  return OkStatus();
}

Status RemoveBucketThroughOlderNode(Session* session, const std::string& bucket) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  const Status closed = admin->CloseBucket(bucket).status();
  if (closed.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(closed);
  // Writes that were under way when the bucket was closed show in a later pass.
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(const RemovedSoFar removed,
                     RemoveRange(client, {bucket, kEveryEpoch}, [](const RemovedSoFar&) {}));
    if (removed.chunks == 0 && !is_first) break;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  const Status removed = admin->RemoveClosedBucket(bucket).status();
  return removed.code() == StatusCode::kNotFound ? OkStatus() : removed;
}

}  // namespace carillon
