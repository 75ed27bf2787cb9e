#include "collector/chunk_client.h"

#include "base/chunk/chunk_codec.h"
#include "base/process/log.h"

namespace carillon {
namespace {

Status NotHere() {
  return Unimplemented("that is not asked of those that take chunks");
}

}  // namespace

Status ChunkClient::CheckTaken(const ChunkKey& key, std::string_view value) {
  if (DictionaryIdOf(value) == 0) return OkStatus();
  return Unimplemented("{} needs a dictionary of the ring: only the ring can take it",
                       ToString(key));
}

void ChunkClient::Log(PeerNews::Line line, const std::string& url, const Status& status) {
  if (line == PeerNews::Line::kFails) {
    LogWarning("{} takes nothing, and is tried again: {}", url, Message(status));
  } else if (line == PeerNews::Line::kWorksAgain) {
    LogInfo("{} takes chunks again", url);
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
