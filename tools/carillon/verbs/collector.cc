#include <algorithm>
#include <memory>

#include "base/text/json_writer.h"
#include "tools/carillon/collectors/collector_report.h"
#include "tools/carillon/http_get.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

constexpr char kDefaultCollector[] = "127.0.0.1:7490";
constexpr char kDefaultAdmin[] = "127.0.0.1:7491";  // of the package's configuration
constexpr Duration kMaxWait = std::chrono::seconds(5);

const VerbText kCollectorText = {
    .name = "collector",
    .group = kForCollectors,
    .description = "Show the status of collectors",
    .examples =
        "  carillon collector status\n"
        "  carillon collector status edge1:7491 edge2:7491 --format json",
};

const VerbText kStatus = {
    .name = "status",
    .group = "",
    .description = "Show each collector's rates, spool, lag, and refused requests",
    .examples =
        "Give the URL or HOST:PORT of --admin, or of --http if there is none. Rates cover the\n"
        "last ten seconds. Exit code 3: a collector does not respond, accepts no events, or\n"
        "cannot store them. With --all, also: a collector is silent, is over 30 s behind, has\n"
        "dead letters, or has stopped with unsent events.\n\n"
        "  carillon collector status\n"
        "  carillon collector status --all\n"
        "  carillon collector status edge1:7491 https://edge2.example:7490",
};

const VerbText kForgetCollector = {
    .name = "forget",
    .group = "",
    .description = "Remove a collector that is gone permanently from the cluster's list",
    .examples =
        "Give the name that `collector status --all` shows. A collector that still runs is listed\n"
        "again with its next report.\n\n"
        "  carillon collector forget edge1:7490",
};

StatusOr<std::vector<AskedCollector>> AskForCollectors(Session* session) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const std::string activity, admin->ActivityJson());
  return CollectorsOfCluster(activity);
}

Outcome PrintCollectors(Session* session, const std::vector<AskedCollector>& collectors) {
  RETURN_IF_ERROR(session->out().Write(session->json() ? CollectorsJson(collectors)
                                                       : CollectorsText(collectors)));
  return AllWell(collectors) ? ExitCode::kDone : ExitCode::kPartial;
}

Outcome RunStatusOfAll(Session* session, const std::vector<std::string>& urls) {
  if (!urls.empty())
    return UsageError(InvalidArgument("--all asks the cluster, so it takes no URL"));
  ASSIGN_OR_RETURN(const auto collectors, AskForCollectors(session));
  return PrintCollectors(session, collectors);
}

Outcome RunForgetCollector(Session* session, const std::string& name) {
  const auto collectors = AskForCollectors(session);
  std::string spool_id;
  // A user who may write but not read cannot have the name checked.
  if (collectors.status().code() != StatusCode::kPermissionDenied) {
    RETURN_IF_ERROR(collectors.status());
    const auto found = std::ranges::find(*collectors, name, &AskedCollector::url);
    if (found == collectors->end()) {
      return NotFound("no collector '{}': see `carillon collector status --all`", name);
    }
    if (found->status.ok()) spool_id = found->status->spool_id;
  }
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  RETURN_IF_ERROR(admin->Tenants({}, ForgettingReport(name, spool_id)).status());
  JsonWriter json;
  json.BeginObject().Field("forgotten", name).EndObject();
  RETURN_IF_ERROR(session->out().Write(
      session->json() ? json.Take() + "\n" : fmt::format("forgot collector {}\n", name)));
  return ExitCode::kDone;
}

Outcome RunStatus(Session* session, std::vector<std::string> urls) {
  ASSIGN_OR_USAGE(const double seconds,
                  ParseSecondsArgument("--timeout", session->options.timeout));
  const Duration timeout = std::min(
      kMaxWait, std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds)));
  const auto ask = [&](const std::string& url) -> StatusOr<CollectorStatus> {
    ASSIGN_OR_RETURN(const std::string json, HttpGet(StatusUrl(url), timeout));
    return ParseCollectorStatus(json);
  };
  std::vector<AskedCollector> collectors;
  if (urls.empty()) {
    AskedCollector own{.url = kDefaultAdmin, .status = ask(kDefaultAdmin)};
    if (own.status.ok()) collectors.push_back(std::move(own));
  }
  if (urls.empty() && collectors.empty()) urls.emplace_back(kDefaultCollector);
  for (const std::string& url : urls) collectors.push_back({.url = url, .status = ask(url)});
  return PrintCollectors(session, collectors);
}

}  // namespace

void AddCollector(CommandParser* parser, Session* session) {
  Command collector = parser->root().AddVerb(kCollectorText);
  collector.RequireVerb();
  auto urls = std::make_shared<std::vector<std::string>>();
  Command status = collector.AddVerb(kStatus);
  status.OptionalPositionals("URL", urls.get(),
                             "addresses of collectors (default: this machine's)");
  auto all = std::make_shared<bool>(false);
  status.Flag("--all", all.get(), "show every collector and agent that reports to the cluster");
  status.OnRun([=] { return *all ? RunStatusOfAll(session, *urls) : RunStatus(session, *urls); });
  auto name = std::make_shared<std::string>();
  Command forget = collector.AddVerb(kForgetCollector);
  forget.Positional("NAME", name.get(), "the collector's name, HOST:PORT");
  forget.OnRun([=] { return RunForgetCollector(session, *name); });
}

}  // namespace carillon
