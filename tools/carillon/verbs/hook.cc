#include <algorithm>
#include <memory>

#include "base/event_name.h"
#include "base/json_writer.h"
#include "base/moment.h"
#include "base/random.h"
#include "base/units.h"
#include "feed/hooks/delivered.h"
#include "feed/hooks/hook.h"
#include "tools/carillon/definitions.h"
#include "tools/carillon/input/time_text.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

constexpr std::uint64_t kLooksBack = 86'400;  // of status, for seconds that were put off

const VerbText kHookText = {
    .name = "hook",
    .group = kForDashboards,
    .description = "Send each second's events to a program on a node's machine",
    .examples =
        "A node POSTs each second of a bucket to a program on the same machine, in order, two\n"
        "seconds after it ends. Each second is delivered at least once, and again when late\n"
        "events arrive. If the node fails, another node takes over, so run the program on every\n"
        "node's machine.\n\n"
        "  carillon hook create alarm http://127.0.0.1:9000/ --events --type web\n"
        "  carillon hook status\n"
        "  carillon hook replay alarm --from -1h",
};

struct Defined {
  Hook hook;
  ChunkKey key;
};

StatusOr<std::vector<Defined>> Definitions(Client* client) {
  ASSIGN_OR_RETURN(const std::vector<Definition> lines,
                   ReadDefinitions(client, kHooksBucket, kFirstSecond, kHookType));
  std::vector<Defined> all;
  for (const Definition& one : lines) {
    StatusOr<Hook> hook = DecodeHook(one.line);  // one that is unreadable hinders no other
    if (hook.ok()) all.push_back({*std::move(hook), one.key});
  }
  std::sort(all.begin(), all.end(),
            [](const Defined& a, const Defined& b) { return a.hook.name < b.hook.name; });
  return all;
}

StatusOr<Defined> FindHook(Client* client, const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<Defined> all, Definitions(client));
  for (const Defined& one : all) {
    if (one.hook.name == name) return one;
  }
  return NotFound("no hook '{}': see carillon hook list", name);
}

struct HookOptions {
  Hook hook;
  std::string since = "now";
};

Outcome RunHookCreate(Session* session, const HookOptions& options) {
  Hook hook = options.hook;
  hook.bucket = session->options.bucket;
  hook.types = NamesOf(hook.types);
  ASSIGN_OR_USAGE(const Epoch since, ParseMoment("--since", options.since, Now()));
  hook.since = since.value();
  if (const Status status = Validate(hook); !status.ok()) return UsageError(status);
  ASSIGN_OR_RETURN(Client* const client, session->client());
  RETURN_IF_ERROR(session->CheckUpgraded("cannot create hooks"));
  RETURN_IF_ERROR(session->FindBucket(hook.bucket).status());
  if (!hook.store.empty()) {
    RETURN_IF_ERROR(session->FindBucket(hook.StoreBucket()).status());
  }
  ASSIGN_OR_RETURN(const std::vector<Defined> all, Definitions(client));
  for (const Defined& one : all) {
    if (one.hook.name == hook.name) return AlreadyExists("hook '{}' already exists", hook.name);
  }
  if (all.size() >= kMaxHooks) {
    return FailedPrecondition(
        "a cluster can have at most {} hooks: remove one with carillon hook remove", kMaxHooks);
  }
  constexpr std::uint64_t kIds = std::uint64_t{1} << 53;  // any reader of JSON keeps them whole
  hook.id = RandomSeed() % kIds;
  RETURN_IF_ERROR(Define(client, kHooksBucket, kHookType, hook.name, EncodeHook(hook)));
  if (session->json()) return session->out().Write(EncodeHook(hook));
  return session->out().Write(
      fmt::format("created hook {0}: see carillon hook status\n", hook.name));
}

Outcome RunHookList(Session* session) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const std::vector<Defined> all, Definitions(client));
  if (session->json()) {
    for (const Defined& one : all) RETURN_IF_ERROR(session->out().Write(EncodeHook(one.hook)));
    return ExitCode::kDone;
  }
  if (all.empty()) return session->out().Write("no hooks: see carillon hook create --help\n");
  Table table({{"hook"}, {"bucket"}, {"types"}, {"gets"}, {"stores"}, {"since"}, {"url"}});
  for (const Defined& one : all) {
    table.Add({one.hook.name, one.hook.bucket, one.hook.types.empty() ? "all" : one.hook.types,
               one.hook.events ? "events" : "keys",
               one.hook.store.empty() ? "nothing" : one.hook.store,
               FormatTime(Epoch(one.hook.since)), one.hook.url});
  }
  return session->out().Write(table.Render());
}

struct Progress {
  std::uint64_t end = 0;
  std::uint64_t put_off = 0;
  std::string trouble;
  std::string why_put_off;  // of the newest such second
};

// By name and RecordCell of the hooks.
using ProgressOfAll = std::map<std::pair<std::string, std::string>, Progress>;

StatusOr<ProgressOfAll> ReadProgress(Client* client) {
  const std::uint64_t now = Now().value();
  ASSIGN_OR_RETURN(
      const std::vector<Definition> lines,
      ReadDefinitions(client, kHooksBucket,
                      {.first = Epoch(now - std::min(now, kLooksBack)), .limit = Epoch(now + 1)},
                      kDeliveredType));
  ProgressOfAll all;
  for (const Definition& one : lines) {
    ASSIGN_OR_RETURN(const Delivered delivered, Delivered::Decode(one.line));
    Progress& progress = all[{one.key.subtype, one.key.cell}];
    progress.put_off += delivered.put_off().size();
    if (!delivered.put_off().empty()) progress.why_put_off = delivered.put_off().rbegin()->second;
    if (delivered.end() < progress.end) continue;
    progress.end = delivered.end();
    progress.trouble = delivered.trouble;
  }
  return all;
}

// The first second from `end` on that the hook is to get; `now` if there is none. Nodes write down
// seldom how far they are while nothing comes.
StatusOr<std::uint64_t> NextOf(Client* client, const Hook& hook, std::uint64_t end,
                               std::uint64_t now) {
  if (end >= now) return now;
  ASSIGN_OR_RETURN(const SecondsPage page,
                   client->ListSeconds({.bucket = hook.bucket,
                                        .range = {.first = Epoch(end), .limit = Epoch(now)}}));
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (hook.Wants(chunk.key)) return second.epoch.value();
    }
  }
  return page.next_from.value_or(Epoch(now)).value();
}

Outcome RunHookStatus(Session* session) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const std::vector<Defined> all, Definitions(client));
  ASSIGN_OR_RETURN(auto progress, ReadProgress(client));
  const std::uint64_t now = Now().value();
  JsonWriter json;
  json.BeginArray();
  Table table({{"hook"},
               {"delivered to"},
               {"behind", Table::Align::kRight},
               {"postponed", Table::Align::kRight},
               {"trouble"}});
  for (const Defined& one : all) {
    const Progress& of = progress[{one.hook.name, one.hook.RecordCell()}];
    const std::uint64_t end = std::max(of.end, one.hook.since);
    const std::uint64_t behind = now - NextOf(client, one.hook, end, now).value_or(end);
    const std::string& trouble = of.trouble.empty() ? of.why_put_off : of.trouble;
    json.BeginObject().Field("name", one.hook.name).Field("delivered_to", end);
    json.Field("behind_seconds", behind).Field("put_off", of.put_off);
    json.Field("trouble", trouble).EndObject();
    table.Add({one.hook.name, FormatTime(Epoch(end)), FormatSeconds(static_cast<double>(behind)),
               FormatCount(of.put_off), trouble});
  }
  if (session->json()) return session->out().Write(json.EndArray().Take() + "\n");
  return session->out().Write(all.empty() ? "no hooks\n" : table.Render());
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
  if (first >= limit) return UsageError(InvalidArgument("--from must be before --to"));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  RETURN_IF_ERROR(FindHook(client, options.name).status());
  const Replay replay{.first = first.value(), .limit = limit.value()};
  RETURN_IF_ERROR(Define(client, kHooksBucket, kReplayType, options.name, EncodeReplay(replay)));
  return session->out().Write(fmt::format("hook {} will replay {} seconds\n", options.name,
                                          FormatCount(replay.limit - replay.first)));
}

Outcome RunHookRemove(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const Defined one, FindHook(client, name));
  ASSIGN_OR_RETURN(const std::vector<Definition> replays,
                   ReadDefinitions(client, kHooksBucket, kFirstSecond, kReplayType));
  for (const Definition& replay : replays) {
    if (replay.key.subtype == name) RETURN_IF_ERROR(Undefine(client, kHooksBucket, replay.key));
  }
  RETURN_IF_ERROR(Undefine(client, kHooksBucket, one.key));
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
       "  carillon hook create alarm http://127.0.0.1:9000/ --events\n"
       "  carillon hook create scores http://127.0.0.1:9001/ --events --store events:score"});
  create.Positional("NAME", &created->hook.name, "name of the hook", Names::kOther);
  create.Positional("URL", &created->hook.url, "the program's URL, on the node's own machine",
                    Names::kOther);
  create.Flag("--events", &created->hook.events, "send events, not the keys of their chunks");
  create.Value("--type", &created->hook.types, "only these types: web,api");
  create.Value("--store", &created->hook.store,
               "BUCKET:TYPE in which to store the response's events, one per line");
  create.Value("--since", &created->since, "begin with older events: -1d");
  create.OnRun([=] { return RunHookCreate(session, *created); });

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
