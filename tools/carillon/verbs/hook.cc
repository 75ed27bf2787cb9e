#include <memory>

#include "base/model/event_name.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/moment.h"
#include "client/admin/catalog.h"
#include "tools/carillon/if_not_exists.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kHookText = {
    .name = "hook",
    .group = kForDelivering,
    .description = "Send each second's events to a program over HTTP",
    .examples =
        "A node POSTs each second of a bucket to a program, in order, when it is complete.\n"
        "Each second is delivered at least once, and again when late events arrive. If the node\n"
        "fails, another node takes over, so run a program at 127.0.0.1 on every node's machine.\n"
        "A program on another machine must be in allowed_hosts of every node.\n\n"
        "  carillon hook create alarm http://127.0.0.1:9000/ --events --type web\n"
        "  carillon hook status\n"
        "  carillon hook replay alarm --from -1h",
};

struct HookOptions {
  std::string name;
  std::string url;
  std::string types;
  bool events = false;
  std::string store;
  std::string since = "now";
  std::uint64_t delay = 2;
  bool replace = false;
  bool all_nodes = false;
  std::optional<std::uint64_t> parallel;
};

std::string HookJson(const v1::Hook& hook) {
  JsonWriter json;
  json.BeginObject().Field("name", hook.name()).Field("url", hook.url());
  json.Field("bucket", hook.bucket())
      .Field("types", hook.types())
      .Key("events")
      .Bool(hook.events());
  json.Field("store", hook.store()).Field("since", hook.since()).Field("id", hook.id());
  json.Field("delay_seconds", hook.delay_seconds());
  json.Key("all_nodes").Bool(hook.all_nodes()).Field("parallel", hook.parallel());
  return json.EndObject().Take() + "\n";
}

Outcome RunHookCreate(Session* session, const HookOptions& options) {
  ASSIGN_OR_USAGE(const Epoch since, ParseMoment("--since", options.since, Now()));
  v1::CreateHookRequest request;
  request.set_name(options.name);
  request.set_url(options.url);
  request.set_bucket(session->options.bucket);
  request.set_types(NamesOf(options.types));
  request.set_events(options.events);
  request.set_store(options.store);
  request.set_since(since.value());
  request.set_replace(options.replace);
  if (options.delay == 0) return UsageError(InvalidArgument("--delay must be at least 2s"));
  request.set_delay_seconds(options.delay);
  if (options.parallel && !options.all_nodes) {
    return UsageError(InvalidArgument("--parallel needs --all-nodes"));
  }
  if (options.parallel == 0u) return UsageError(InvalidArgument("--parallel must be at least 1"));
  request.set_all_nodes(options.all_nodes);
  request.set_parallel(options.parallel.value_or(0));
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  const auto created = catalog->Call(request);
  if (!created.ok()) return OutcomeOfRequest(created.status());
  if (session->json()) return session->out().Write(HookJson(created->hook()));
  return session->out().Write(fmt::format("{} hook {}: see carillon hook status\n",
                                          options.replace ? "stored" : "created",
                                          created->hook().name()));
}

Outcome RunHookList(Session* session) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  ASSIGN_OR_RETURN(const auto response, catalog->Call(v1::ListHooksRequest()));
  const auto& all = response.hooks();
  if (session->json()) {
    for (const v1::Hook& hook : all) RETURN_IF_ERROR(session->out().Write(HookJson(hook)));
    return ExitCode::kDone;
  }
  if (all.empty()) return session->out().Write("no hooks: see carillon hook create --help\n");
  Table table({{"hook"}, {"bucket"}, {"types"}, {"gets"}, {"stores"}, {"since"}, {"url"}});
  for (const v1::Hook& hook : all) {
    std::string gets = hook.events() ? "events" : "keys";
    if (hook.all_nodes()) gets += fmt::format(" on all nodes, {} at a time", hook.parallel());
    table.Add({hook.name(), hook.bucket(), hook.types().empty() ? "all" : hook.types(), gets,
               hook.store().empty() ? "nothing" : hook.store(), FormatTime(Epoch(hook.since())),
               hook.url()});
  }
  return session->out().Write(table.Render());
}

std::string AwaitedText(const v1::HookStatus& status) {
  if (status.waits_for_size() <= 1) return status.waits_for().empty() ? "" : status.waits_for(0);
  return fmt::format("{} and {} more", status.waits_for(0), status.waits_for_size() - 1);
}

Outcome RunHookStatus(Session* session) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  v1::ListHooksRequest request;
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response, catalog->Call(request));
  const auto& all = response.hooks();
  std::string warnings;
  JsonWriter json;
  json.BeginArray();
  Table table({{"hook"},
               {"delivered to"},
               {"behind", Table::Align::kRight},
               {"postponed", Table::Align::kRight},
               {"waits for"},
               {"trouble"}});
  for (const v1::Hook& hook : all) {
    const v1::HookStatus& status = hook.status();
    json.BeginObject().Field("name", hook.name()).Field("delivered_to", status.delivered_to());
    json.Field("behind_seconds", status.behind_seconds()).Field("put_off", status.postponed());
    if (hook.follows_from() != 0) {
      json.Field("follows_from", hook.follows_from());
      warnings +=
          fmt::format("warning: hook {} was created by version 0.2, and misses changes before {}\n",
                      hook.name(), FormatTime(Epoch(hook.follows_from())));
    }
    json.Key("waits_for").BeginArray();
    for (const std::string& writer : status.waits_for()) json.Text(writer);
    json.EndArray().Field("trouble", status.trouble()).EndObject();
    table.Add({hook.name(), FormatTime(Epoch(status.delivered_to())),
               FormatSeconds(static_cast<double>(status.behind_seconds())),
               FormatCount(status.postponed()), AwaitedText(status), status.trouble()});
  }
  if (session->json()) return session->out().Write(json.EndArray().Take() + "\n");
  return session->out().Write(all.empty() ? "no hooks\n" : table.Render() + warnings);
}

struct ReplayOptions {
  std::string name;
  std::string from;
  std::string to = "now";
};

Outcome RunReplay(Session* session, const ReplayOptions& options) {
  const Epoch now = Now();
  if (options.from.empty()) return UsageError(InvalidArgument("--from is missing: --from -1h"));
  ASSIGN_OR_USAGE(const Epoch first, ParseMoment("--from", options.from, now));
  ASSIGN_OR_USAGE(const Epoch limit, ParseMoment("--to", options.to, now, Edge::kLimit));
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  auto request = RequestFor<v1::ReplayHookRequest>(options.name);
  request.set_from(first.value());
  request.set_to(limit.value());
  const Status replayed = catalog->Call(request).status();
  if (!replayed.ok()) return OutcomeOfRequest(replayed);
  return session->out().Write(fmt::format("hook {} will replay {} seconds\n", options.name,
                                          FormatCount(limit.value() - first.value())));
}

Outcome RunHookRemove(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  RETURN_IF_ERROR(catalog->Call(RequestFor<v1::RemoveHookRequest>(name)).status());
  return session->out().Write(fmt::format("removed hook {}\n", name));
}

}  // namespace

void AddHook(CommandParser* parser, Session* session) {
  Command hook = parser->root().AddVerb(kHookText);
  hook.RequireVerb();
  hook.AddVerb({"list", "", "List all hooks", "  carillon hook list"}).OnRun([=] {
    return RunHookList(session);
  });
  hook.AddVerb({"status", "", "Show each hook's lag and errors",
                "Seconds that a program refuses three times are postponed and retried later.\n\n"
                "  carillon hook status"})
      .OnRun([=] { return RunHookStatus(session); });

  auto created = std::make_shared<HookOptions>();
  Command create = hook.AddVerb(
      {"create", "", "Define a hook",
       "The program gets POST URL?epoch=N. The body is a JSON list of the keys of that\n"
       "second's chunks, or with --events the events, one per line. The program responds with\n"
       "200 when it has processed them. &late=1 and &replay=1 mark seconds that may have been\n"
       "delivered before.\n\n"
       "With --all-nodes, each node calls its own program with the chunks that it holds, in\n"
       "shares: &share=ID&node=NAME. The responses together are the result of the second.\n\n"
       "  carillon hook create alarm http://127.0.0.1:9000/ --events\n"
       "  carillon hook create scores http://127.0.0.1:9001/ --events --store events:score\n"
       "  carillon hook create sums http://127.0.0.1:9002/ --events --all-nodes --store sums:SUM"});
  create.Positional("NAME", &created->name, "name of the hook", Names::kOther);
  create.Positional("URL", &created->url,
                    "the program's URL, on the node's machine or in its allowed_hosts",
                    Names::kOther);
  create.Flag("--events", &created->events, "send events, not the keys of their chunks");
  create.Value("--type", &created->types, "only these types: web,api");
  create.Value("--store", &created->store,
               "BUCKET:TYPE in which to store the response's events, one per line");
  create.Value("--since", &created->since, "begin with older events: -1d");
  create.TimeSpan("--delay", &created->delay,
                  "time between the end of a second and its delivery, up to 1h");
  create.Flag("--all-nodes", &created->all_nodes, "each node sends its own chunks to its program");
  create.Value("--parallel", &created->parallel,
               "with --all-nodes: calls that each node makes at a time, up to 64 (default 4)");
  create.Flag("--replace", &created->replace, "change the hook if it exists");
  OnCreate(&create, [=] { return RunHookCreate(session, *created); });

  auto replayed = std::make_shared<ReplayOptions>();
  Command replay = hook.AddVerb({"replay", "", "Deliver a time range again",
                                 "  carillon hook replay alarm --from -1d --to -1h"});
  replay.Positional("NAME", &replayed->name, "the hook", Names::kOther);
  replay.Value("--from", &replayed->from, "first second");
  replay.Value("--to", &replayed->to, "end");
  replay.OnRun([=] { return RunReplay(session, *replayed); });

  auto removed = std::make_shared<std::string>();
  Command remove = hook.AddVerb({"remove", "", "Remove a hook", "  carillon hook remove alarm"});
  remove.Positional("NAME", removed.get(), "the hook", Names::kOther);
  remove.OnRun([=] { return RunHookRemove(session, *removed); });
}

}  // namespace carillon
