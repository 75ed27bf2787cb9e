// `carillon bucket close-loss`.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/model/loss_warning.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "client/admin/cluster_admin.h"
#include "client/read/client_bucket_store.h"
#include "feed/services/cluster/remaining_loss.h"
#include "tools/carillon/verbs/bucket_verbs.h"

namespace carillon {
namespace {

// What the open losses of a bucket still lack, as far as manifests tell.
struct StillLost : LostTally {
  Epoch before;  // the end of the last loss
};

// Cost: a list of all seconds in the losses, with a lookup for each chunk.
StatusOr<StillLost> FindStillLost(Client* client, const NamedBucket& bucket) {
  StillLost lost;
  EpochSet seconds;
  for (const BucketLoss& loss : bucket.EdgesOrUnknown(Now().value()).losses) {
    if (!loss.IsDated()) {
      return FailedPrecondition(
          "the loss of bucket {} has no end yet: run carillon ring wait, and try again",
          bucket.name);
    }
    seconds.Add(loss.seconds);
    lost.before = std::max(lost.before, loss.seconds.limit);
  }
  const auto count = [&](const SecondsAnswer& page) {
    for (const ChunkInfo& chunk : page.lost) lost.Add(chunk);
    return OkStatus();
  };
  ClientBucketStore store(client);
  for (const EpochRange& range : seconds.ranges()) {
    RETURN_IF_ERROR(ForEachPage(&store, bucket.name, range, {}, count));
  }
  return lost;
}

std::string DescribeStillLost(const std::string& bucket, const StillLost& lost) {
  if (lost.chunks == 0) return fmt::format("bucket {} has every chunk that it lists", bucket);
  return fmt::format("bucket {} still lacks {} in {}, from {} to {}", bucket,
                     Counted(lost.events, "event"), Counted(lost.chunks, "chunk"),
                     FormatTime(lost.seconds.first), FormatTime(lost.seconds.limit));
}

Status CloseLossOf(Session* session, const std::string& name, bool yes) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const NamedBucket bucket, session->FindBucket(name));
  ASSIGN_OR_RETURN(const StillLost lost, FindStillLost(client, bucket));
  const bool has_loss = lost.before != Epoch();
  const std::string text = DescribeStillLost(name, lost);
  if (lost.chunks > 0 && !yes) {
    if (!IsTerminal(0)) {
      return FailedPrecondition("{}: put them back, or give them up with --yes", text);
    }
    if (!Confirm(text + ". Give them up?")) return Cancelled("nothing was changed");
  }
  const Status closed = admin->CloseLosses(name, lost.before, lost.seconds.first).status();
  if (closed.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(closed);
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("bucket", name).Key("closed").Bool(has_loss);
    json.Field("lost_chunks", lost.chunks).Field("lost_events", lost.events).EndObject();
    return session->out().Write(json.Take() + "\n");
  }
  return session->out().Write(has_loss ? text + "; its loss is closed\n"
                                       : fmt::format("bucket {} has no loss to close\n", name));
}

}  // namespace

void AddBucketCloseLoss(Command* bucket, Session* session) {
  struct Options {
    std::vector<std::string> names;
    bool yes = false;
  };
  auto options = std::make_shared<Options>();
  Command verb = bucket->AddVerb(
      {"close-loss", "", "Accept what a bucket has lost, so that reads succeed again",
       "Run it after a restore, a replication, or a load has put the events back. It counts\n"
       "the listed chunks that are still lost, and asks before it gives them up; they then\n"
       "count as expired. It deletes nothing from backups, exports, or other clusters.\n\n"
       "  carillon bucket close-loss events"});
  verb.Positionals("NAME", &options->names, "the buckets");
  verb.Flag("--yes", &options->yes, "give up the chunks that are still lost, without asking");
  verb.OnRun([=]() -> Outcome {
    for (const std::string& name : options->names) {
      RETURN_IF_ERROR(CloseLossOf(session, name, options->yes));
    }
    return ExitCode::kDone;
  });
}

}  // namespace carillon
