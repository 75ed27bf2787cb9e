#include "collector/chunk_client.h"

#include "base/chunk/chunk_codec.h"
#include "base/process/log.h"

namespace carillon {
namespace {

Status NotHere() {
  return Unimplemented(
      "this call needs a cluster, but the chunks are sent to another collector, which does not "
      "support this call");
}

}  // namespace

Status ChunkClient::CheckTaken(const ChunkKey& key, std::string_view value) {
  if (DictionaryIdOf(value) == 0) return OkStatus();
  return Unimplemented(
      "{} needs a dictionary of the cluster to be decompressed, so it cannot be sent to a "
      "collector",
      ToString(key));
}

void ChunkClient::Log(PeerNews::Line line, const std::string& url, const Status& status) {
  if (line == PeerNews::Line::kFails) {
    LogWarning("cannot send chunks to {}: {}; retrying", url, Message(status));
  } else if (line == PeerNews::Line::kWorksAgain) {
    LogInfo("{} accepts chunks again", url);
  }
}

void ChunkClient::CommitSecond(const Commit& /*commit*/, std::function<void(Status)> done) {
  done(OkStatus());
}

void ChunkClient::Claim(const ClaimOrder& /*order*/, Duration /*timeout*/,
                        std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) {
  done(NotHere());
}

Status ChunkClient::CreateBucket(const std::string& /*name*/, const BucketChange& /*properties*/) {
  return NotHere();
}

}  // namespace carillon
