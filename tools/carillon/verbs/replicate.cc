#include <algorithm>
#include <memory>

#include <fmt/ranges.h>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "base/time/moment.h"
#include "feed/services/replication/deletions_to_repeat.h"
#include "feed/services/replication/replication_service.h"
#include "tools/carillon/cluster_environment.h"
#include "tools/carillon/http_get.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/replication_run.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kReplicateText = {
    .name = "replicate",
    .group = kForAdmins,
    .description = "Keep a copy of another cluster's events in this cluster",
    .examples =
        "Copies one dc of --bucket from the cluster SOURCE into the cluster at --endpoint: old\n"
        "events, new ones, and deletions. Runs until Ctrl-C, and catches up after any outage. For\n"
        "both directions, give each cluster a dc of its own, and run the command beside each. The\n"
        "source's user needs the read permission on the bucket, and the target's user admin. With\n"
        "--once, the exit code is 3 if a chunk was left out, its key has other bytes here, or a\n"
        "deletion must be repeated here.\n\n"
        "  carillon replicate ams1:7480,ams2:7480 --dc ams\n"
        "  carillon replicate ams1:7480 --dc ams --source-certs ams --source-token-file ams.token\n"
        "  carillon replicate lhr1:7480 --dc ams --once\n"
        "  carillon replicate status",
};

struct ReplicateOptions {
  std::string source;
  std::string dc;
  std::string from;
  Login source_login;
  std::uint64_t bandwidth = 0;
  std::uint64_t max_lag = LinkOptions().max_lag_seconds;
  bool gateway = false;
  bool once = false;
};

StatusOr<LinkOptions> LinkOptionsOf(const Session& session, const ReplicateOptions& options) {
  constexpr std::uint64_t kMinMaxLag = 4;
  constexpr std::uint64_t kMinBandwidth = 1000;
  if (options.source.empty()) return InvalidArgument("SOURCE is required: HOST:PORT of a node");
  if (options.dc.empty()) {
    return InvalidArgument(
        "--dc is required: the dc whose events are written to the source cluster");
  }
  RETURN_IF_ERROR(CheckName("--dc", options.dc));
  if (options.max_lag < kMinMaxLag || options.max_lag > kMaxTtlSeconds) {
    return InvalidArgument("--max-lag must be {}s to {}", kMinMaxLag, FormatTtl(kMaxTtlSeconds));
  }
  if (options.bandwidth != 0 && options.bandwidth < kMinBandwidth) {
    return InvalidArgument("--bandwidth must be at least 1k: it counts bytes a second");
  }
  LinkOptions link{.bucket = session.options.bucket,
                   .dc = options.dc,
                   .bytes_per_second = options.bandwidth,
                   .max_lag_seconds = options.max_lag};
  if (!options.from.empty()) RETURN_IF_ERROR(ParseMoment("--from", options.from, Now()).status());
  return link;
}

Status ExplainSourceFailure(const ClientOptions& source, const Status& status) {
  if (status.code() == StatusCode::kUnauthenticated) {
    return MakeStatus(status.code(), fmt::format("{}; see --source-token-file", Message(status)));
  }
  const auto wants_tls = [](const std::string& one) {
    return WantsTls(one, std::chrono::seconds(1));
  };
  if (IsAway(status) && source.login.certs.empty() &&
      std::ranges::any_of(source.endpoints, wants_tls)) {
    return FailedPrecondition("the source requires TLS: give --source-certs DIR with its ca.crt");
  }
  return status;
}

Status PrintCopied(Session* session, const CopyTotals& totals) {
  constexpr std::size_t kMaxNamedConflicts = 10;
  std::size_t named = 0;
  for (const ChunkKey& key : totals.conflicts) {
    if (++named > kMaxNamedConflicts) break;
    PrintWarning(fmt::format(
        "the target cluster already has a different chunk under the key {}, and keeps it",
        ToString(key)));
  }
  if (totals.left_out != 0) PrintWarning(Message(totals.last_left_out));
  const std::uint64_t left_out = totals.left_out + totals.lost;
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("chunks", totals.chunks).Field("events", totals.events);
    json.Field("stored_bytes", totals.value_bytes).Field("removals", totals.removals);
    json.Field("conflicts", totals.conflicts.size()).Field("left_out", left_out);
    return session->out().Write(json.EndObject().Take() + "\n");
  }
  std::string text = fmt::format("copied {} in {} ({}), and {}", Counted(totals.events, "event"),
                                 Counted(totals.chunks, "chunk"), FormatBytes(totals.value_bytes),
                                 Counted(totals.removals, "removal"));
  if (!totals.conflicts.empty()) text += "; " + Counted(totals.conflicts.size(), "conflict");
  if (left_out != 0) text += "; " + Counted(left_out, "chunk") + " left out";
  return session->out().Write(text + "\n");
}

Outcome RunReplicate(Session* session, const ReplicateOptions& options) {
  ASSIGN_OR_USAGE(LinkOptions link_options, LinkOptionsOf(*session, options));
  ASSIGN_OR_USAGE(const ClientOptions to, session->MakeClientOptions());
  ClientOptions from = to;
  ASSIGN_OR_USAGE(from.endpoints, ParseEndpoints(options.source));
  from.login = options.source_login;
  from.ring_aware = !options.gateway;
  link_options.explain_source_failure = std::bind_front(ExplainSourceFailure, from);
  // A single pass dies of a signal at once until it begins to copy.
  std::optional<StopSignal> stop;
  if (!options.once) stop.emplace();
  ClusterEnvironment environment(UnsettledTime::kUseIfEarlier);
  RETURN_IF_ERROR(environment.Connect(to));
  environment.Refresh();
  if (!options.from.empty()) {
    ASSIGN_OR_USAGE(link_options.since,
                    ParseMoment("--from", options.from, Epoch(environment.NowSeconds())));
  }
  ReplicationService service({.print = PrintError, .wait_until = [&](Instant time) {
                                if ((stop ? *stop : stop.emplace()).WaitUntil(time)) return true;
                                environment.RefreshIfDue();
                                return false;
                              }});
  ExitCode code = ExitCode::kDone;
  const ReplicationRun run{
      .options = link_options, .source = from, .target = to, .environment = &environment};
  RETURN_IF_ERROR(run.Run([&](ReplicationLink* link) -> StatusOr<bool> {
    if (!options.once) return service.Serve(link);
    ASSIGN_OR_RETURN(const auto pass, service.CopyOnce(link));
    RETURN_IF_ERROR(PrintCopied(session, pass.totals));
    if (!pass.is_complete) code = ExitCode::kPartial;
    return false;
  }));
  return code;
}

std::string ReplicationJson(const v1::Copy& copy) {
  JsonWriter json;
  json.BeginObject().Field("name", copy.name()).Field("bucket", copy.bucket());
  json.Field("dc", copy.dc()).Field("source", copy.peer()).Field("state", copy.state());
  json.Field("lag_seconds", copy.lag_seconds()).Field("reported_at", copy.reported_at());
  json.Field("complete_to", copy.replication().complete_to());
  json.Field("pending_hours", copy.pending_hours()).Field("pending_bytes", copy.pending_bytes());
  json.Field("copied_chunks", copy.copied_chunks()).Field("copied_bytes", copy.copied_bytes());
  json.Field("conflicts", copy.conflicts()).Field("first_conflict", copy.first_conflict());
  json.Field("deletions_to_repeat",
             static_cast<std::uint64_t>(copy.replication().deletions_to_repeat_size()));
  json.Key("losses").BeginArray();
  for (const std::string& loss : copy.losses()) json.Text(loss);
  return json.EndArray().Field("trouble", copy.trouble()).EndObject().Take() + "\n";
}

std::string ReplicationTable(const std::vector<v1::Copy>& copies) {
  if (copies.empty()) return "no replications into this cluster: see carillon replicate --help\n";
  Table table({{"replication"},
               {"source"},
               {"state"},
               {"lag", kRight},
               {"complete to"},
               {"to compare", kRight},
               {"known missing", kRight},
               {"conflicts", kRight}});
  std::string notes;
  for (const v1::Copy& copy : copies) {
    const std::uint64_t complete = copy.replication().complete_to();
    table.Add({copy.name(), copy.peer(), copy.state(),
               copy.lag_seconds() < 60 ? fmt::format("{} s", copy.lag_seconds())
                                       : FormatSeconds(static_cast<double>(copy.lag_seconds())),
               complete == 0 ? "-" : FormatTime(Epoch(complete)),
               Counted(copy.pending_hours(), "hour"), FormatBytes(copy.pending_bytes()),
               FormatCount(copy.conflicts())});
    if (copy.state() == "silent") {
      notes += fmt::format(
          "{0}: no report since {1}: start its service, or run carillon replicate "
          "remove {0}\n",
          copy.name(), FormatTime(Epoch(copy.reported_at())));
    }
    if (!copy.trouble().empty()) notes += fmt::format("{}: {}\n", copy.name(), copy.trouble());
    for (const std::string& loss : copy.losses()) {
      notes += fmt::format("{}: {}\n", copy.name(), loss);
    }
    if (copy.conflicts() != 0) {
      notes += fmt::format("{}: first conflict: {}\n", copy.name(), copy.first_conflict());
    }
    for (const v1::Deletion& deletion : copy.replication().deletions_to_repeat()) {
      notes += fmt::format("{}: {}\n", copy.name(), DescribeDeletionToRepeat(copy, deletion));
    }
  }
  return table.Render() + notes;
}

StatusOr<std::vector<v1::Copy>> ListReplications(Session* session) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  StatusOr<std::vector<v1::Copy>> copies = catalog->ListCopies();
  if (copies.ok()) std::erase_if(*copies, [](const auto& one) { return !one.has_replication(); });
  return copies;
}

Outcome RunReplicateStatus(Session* session) {
  ASSIGN_OR_RETURN(const std::vector<v1::Copy> copies, ListReplications(session));
  bool is_well = true;
  for (const v1::Copy& copy : copies) {
    if (session->json()) RETURN_IF_ERROR(session->out().Write(ReplicationJson(copy)));
    is_well = is_well && copy.state() == "ok" && copy.conflicts() == 0 &&
              copy.replication().deletions_to_repeat().empty();
  }
  if (!session->json()) RETURN_IF_ERROR(session->out().Write(ReplicationTable(copies)));
  return is_well ? ExitCode::kDone : ExitCode::kPartial;
}

StatusOr<v1::Copy> FindNamedReplication(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<v1::Copy> copies, ListReplications(session));
  const auto copy = std::ranges::find(copies, name, &v1::Copy::name);
  if (copy == copies.end()) return NotFound("no replication '{}'", name);
  return *copy;
}

// The service keeps its own list, and learns of the dismissal from the stored time.
Outcome RunReplicateDismiss(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(v1::Copy copy, FindNamedReplication(session, name));
  v1::Replication* const link = copy.mutable_replication();
  const auto count = static_cast<std::uint64_t>(link->deletions_to_repeat_size());
  for (const v1::Deletion& one : link->deletions_to_repeat()) {
    link->set_deletions_dismissed_to(std::max(link->deletions_dismissed_to(), one.created_at()));
  }
  link->clear_deletions_to_repeat();
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  RETURN_IF_ERROR(catalog->ReportCopy(copy));
  if (session->json()) return session->out().Write(ReplicationJson(copy));
  return session->out().Write(fmt::format("dismissed {}\n", Counted(count, "deletion")));
}

Outcome RunReplicateRemove(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(const v1::Copy copy, FindNamedReplication(session, name));
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  ASSIGN_OR_RETURN(Client* const client, session->client());
  RETURN_IF_ERROR(catalog->RemoveCopy(name));
  for (const v1::Deletion& one : copy.replication().deletions_to_repeat()) {
    PrintWarning(DescribeDeletionToRepeat(copy, one));
  }
  // Best effort: otherwise readers wait for the dc until its writer is given up.
  (void)client->CommitSecond(
      CommitOfLeave(copy.bucket(), copy.dc(), WriterOfReplication(copy), Now()));
  if (session->json()) return session->out().Write(ReplicationJson(copy));
  return session->out().Write(fmt::format("removed replication {}; its events stay\n", name));
}

}  // namespace

void AddReplicate(CommandParser* parser, Session* session) {
  auto options = std::make_shared<ReplicateOptions>();
  Command verb = parser->root().AddVerb(kReplicateText);
  verb.OptionalPositional("SOURCE", &options->source, "nodes of the source: HOST:PORT[,HOST:PORT]");
  verb.Value("--dc", &options->dc, "the dc to copy; required");
  verb.Value("--from", &options->from, "leave out older seconds: -1d, 2026-03-01");
  verb.Flag("--once", &options->once, "copy what is missing, and exit");
  verb.Size("--bandwidth", &options->bandwidth,
            "limit of the average bytes copied per second, such as 20MB; 0: no limit");
  verb.TimeSpan("--max-lag", &options->max_lag,
                "the cluster reports a problem if the replication lags by more than this");
  verb.Value("--source-certs", &options->source_login.certs,
             "directory with the source's ca.crt, and any user certificate");
  verb.Value("--source-token-file", &options->source_login.token_file,
             "file with a token of the source's user");
  verb.Flag("--source-gateway", &options->gateway,
            "connect only to SOURCE, not to the addresses that its nodes advertise");
  verb.OnRun([=] { return RunReplicate(session, *options); });

  Command status = verb.AddVerb({"status", "", "Show the replications into this cluster",
                                 "The exit code is 3 unless all are ok, without conflicts or\n"
                                 "deletions to repeat.\n\n"
                                 "  carillon replicate status"});
  status.OnRun([=] { return RunReplicateStatus(session); });
  auto name = std::make_shared<std::string>();
  Command dismiss =
      verb.AddVerb({"dismiss", "", "Forget the deletions that the status asks you to repeat",
                    "It deletes nothing. Use it if you have deleted the events in another way, or\n"
                    "want to keep them.\n\n"
                    "  carillon replicate dismiss events.ams"});
  dismiss.Positional("NAME", name.get(), "the replication, as the status lists it");
  dismiss.OnRun([=] { return RunReplicateDismiss(session, *name); });
  Command remove =
      verb.AddVerb({"remove", "", "Forget a replication that has ended permanently",
                    "Stop its service first. The events stay, and can then be deleted here.\n\n"
                    "  carillon replicate remove events.ams"});
  remove.Positional("NAME", name.get(), "the replication, as the status lists it");
  remove.OnRun([=] { return RunReplicateRemove(session, *name); });
}

}  // namespace carillon
