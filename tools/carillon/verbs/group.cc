#include <memory>

#include "base/event_name.h"
#include "base/json_writer.h"
#include "base/moment.h"
#include "base/units.h"
#include "tools/carillon/group_setup.h"
#include "tools/carillon/input/time_text.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kGroupText = {
    .name = "group",
    .group = kForDashboards,
    .description = "Manage consumer groups",
    .examples =
        "A group's members share the events of a bucket: see carillon help consume.\n\n"
        "  carillon group list\n"
        "  carillon group reset billing --to -1d",
};

// What a group has not had yet.
struct Lag {
  GroupStatus status;
  double seconds = 0;
  std::uint64_t bytes = 0;  // of chunks
};

StatusOr<Lag> ReadLag(Client* client, const Group& group) {
  constexpr int kMaxPages = 100;  // of a group that is far behind, the size is a lower bound
  ASSIGN_OR_RETURN(BatchAnswer answer, client->TakeBatches({.group = group.name}));
  Lag lag{.status = std::move(answer.status)};
  lag.bytes = lag.status.open_bytes;
  const Epoch now = Now();
  const bool is_live = group.since != Group::kNever;
  Epoch oldest = is_live ? lag.status.position : now;
  if (lag.status.oldest_open.value() != 0) oldest = std::min(oldest, lag.status.oldest_open);
  lag.seconds = static_cast<double>(now.value() - std::min(now, oldest).value());
  if (!is_live) return lag;
  ListQuery query{.bucket = group.bucket,
                  .range = {.first = lag.status.position, .limit = Epoch(now.value() + 1)},
                  .filter = {.type = group.types}};
  for (int i = 0; i < kMaxPages && query.range.first < query.range.limit; ++i) {
    ASSIGN_OR_RETURN(const SecondsPage page, client->ListSeconds(query));
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) lag.bytes += chunk.value_bytes;
    }
    if (!page.next_from) break;
    query.range.first = *page.next_from;
  }
  return lag;
}

std::string ToJson(const Group& group, const Lag& lag) {
  JsonWriter json;
  json.BeginObject().Field("name", group.name).Field("bucket", group.bucket);
  json.Field("types", group.types).Field("position", lag.status.position.value());
  json.Key("behind_seconds").Decimal(lag.seconds);
  json.Field("behind_bytes", lag.bytes).Field("open_batches", lag.status.open);
  json.Key("members").BeginArray();
  for (const MemberStatus& member : lag.status.members) {
    json.BeginObject().Field("name", member.name).Field("batches", member.batches);
    if (!member.trouble.text.empty()) {
      json.Field("trouble", member.trouble.text).Field("since", member.trouble.since.value());
    }
    json.EndObject();
  }
  return json.EndArray().Field("trouble", lag.status.trouble).EndObject().Take() + "\n";
}

// The ring's, or else that of the member which has had it for longest.
std::string TroubleOf(const GroupStatus& status) {
  if (!status.trouble.empty()) return status.trouble;
  const MemberStatus* worst = nullptr;
  for (const MemberStatus& member : status.members) {
    const bool is_worse = worst == nullptr || member.trouble.since < worst->trouble.since;
    if (!member.trouble.text.empty() && is_worse) worst = &member;
  }
  if (worst == nullptr) return "";
  return fmt::format("{} since {}: {}", worst->name, FormatTime(worst->trouble.since),
                     worst->trouble.text);
}

Outcome RunGroupList(Session* session) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const std::vector<DefinedGroup> all, ReadGroups(client));
  if (all.empty() && !session->json()) {
    return session->out().Write("no groups: see carillon help consume\n");
  }
  Table table({{"group"},
               {"bucket"},
               {"types"},
               {"members", Table::Align::kRight},
               {"behind", Table::Align::kRight},
               {"bytes", Table::Align::kRight},
               {"writes to"},
               {"trouble"}});
  for (const DefinedGroup& one : all) {
    ASSIGN_OR_RETURN(const Lag lag, ReadLag(client, one.group));
    if (session->json()) {
      RETURN_IF_ERROR(session->out().Write(ToJson(one.group, lag)));
      continue;
    }
    table.Add({one.group.name, one.group.bucket, one.group.types.empty() ? "all" : one.group.types,
               FormatCount(lag.status.members.size()), FormatSeconds(lag.seconds),
               FormatBytes(lag.bytes), one.group.purpose, TroubleOf(lag.status)});
  }
  return session->json() ? OkStatus() : session->out().Write(table.Render());
}

Outcome RunGroupShow(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const DefinedGroup found, FindGroup(client, name));
  ASSIGN_OR_RETURN(const Lag lag, ReadLag(client, found.group));
  if (session->json()) return session->out().Write(ToJson(found.group, lag));
  const Group& group = found.group;
  std::string text = fmt::format("group {}: bucket {}, {}\n", group.name, group.bucket,
                                 group.types.empty() ? "all types" : "type " + group.types);
  if (!group.purpose.empty()) text += fmt::format("exports to {}\n", group.purpose);
  if (group.since != Group::kNever) {
    text += fmt::format("assigned up to {}\n", FormatTime(lag.status.position));
  }
  text += fmt::format("behind {}, {} in chunks; {} not done\n", FormatSeconds(lag.seconds),
                      FormatBytes(lag.bytes),
                      lag.status.open == 1 ? "1 batch" : FormatCount(lag.status.open) + " batches");
  if (!lag.status.trouble.empty()) text += fmt::format("trouble: {}\n", lag.status.trouble);
  if (lag.status.members.empty()) text += "no members: events are not being consumed\n";
  Table table({{"member"}, {"batches", Table::Align::kRight}, {"failing since"}, {"last error"}});
  for (const MemberStatus& member : lag.status.members) {
    const bool fails = !member.trouble.text.empty();
    table.Add({member.name, FormatCount(member.batches),
               fails ? FormatTime(member.trouble.since) : "", member.trouble.text});
  }
  return session->out().Write(text + (table.rows() > 0 ? table.Render() : ""));
}

struct ResetOptions {
  std::string name;
  std::string to;
};

Outcome RunReset(Session* session, const ResetOptions& options) {
  if (options.to.empty()) return UsageError(InvalidArgument("--to is missing: --to -1h"));
  const Epoch now = Now();
  ASSIGN_OR_USAGE(const Epoch to, ParseMoment("--to", options.to, now));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const DefinedGroup found, FindGroup(client, options.name));
  Group group = found.group;
  if (group.files) {
    return FailedPrecondition(
        "group {} has written files to {}: remove the files, run carillon group remove {}, and "
        "export again",
        group.name, group.purpose, group.name);
  }
  group.generation = std::max(now.value(), group.generation + 1);
  group.since = to.value();
  RETURN_IF_ERROR(DefineGroup(client, group));
  RETURN_IF_ERROR(RemoveGroup(client, found, &group));
  return session->out().Write(
      fmt::format("group {} was reset to {}\n", group.name, FormatTime(to)));
}

Outcome RunGroupRemove(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const DefinedGroup found, FindGroup(client, name));
  RETURN_IF_ERROR(RemoveGroup(client, found));
  return session->out().Write(fmt::format("removed group {}\n", name));
}

struct GroupCreateOptions {
  Group group;
  std::string from;
};

Outcome RunGroupCreate(Session* session, const GroupCreateOptions& options) {
  const Epoch now = Now();
  Group group = options.group;
  Epoch since = now;
  if (!options.from.empty()) {
    ASSIGN_OR_USAGE(since, ParseMoment("--from", options.from, now));
  }
  group.since = since.value();
  group.bucket = session->options.bucket;
  group.types = NamesOf(group.types);
  group.generation = now.value();
  if (const Status valid = Validate(group); !valid.ok()) return UsageError(valid);
  ASSIGN_OR_RETURN(Client* const client, session->client());
  if (FindGroup(client, group.name).ok()) {
    return AlreadyExists("group {} already exists: see carillon group show {}", group.name,
                         group.name);
  }
  RETURN_IF_ERROR(session->FindBucket().status());
  RETURN_IF_ERROR(session->CheckUpgraded("cannot create groups"));
  RETURN_IF_ERROR(DefineGroup(client, group));
  return session->out().Write(fmt::format("created group {}\n", group.name));
}

}  // namespace

void AddGroup(CommandParser* parser, Session* session) {
  Command group = parser->root().AddVerb(kGroupText);
  group.RequireVerb();
  group
      .AddVerb(
          {"list", "", "List all groups, and how far they are behind", "  carillon group list"})
      .OnRun([=] { return RunGroupList(session); });

  auto shown = std::make_shared<std::string>();
  Command show = group.AddVerb({"show", "", "Show a group's members and unfinished batches",
                                "  carillon group show billing"});
  show.Positional("GROUP", shown.get(), "the group", Names::kOther);
  show.OnRun([=] { return RunGroupShow(session, *shown); });

  auto created = std::make_shared<GroupCreateOptions>();
  Command create = group.AddVerb({"create", "", "Create a group before its first member joins",
                                  "  carillon group create billing --type ORDER --from -1d"});
  create.Positional("GROUP", &created->group.name, "name of the group", Names::kOther);
  create.Value("--type", &created->group.types, "only these types: web,api");
  create.Value("--from", &created->from, "the first second (now)");
  create.Size("--batch", &created->group.batch_bytes, "size of a batch, in bytes of chunks (4MiB)");
  create.OnRun([=] { return RunGroupCreate(session, *created); });

  auto reset = std::make_shared<ResetOptions>();
  Command again = group.AddVerb(
      {"reset", "", "Move a group's position to another time",
       "The members get all events from that time on, including events already consumed.\n\n"
       "  carillon group reset billing --to -1d"});
  again.Positional("GROUP", &reset->name, "the group", Names::kOther);
  again.Value("--to", &reset->to, "the first second: -1h, yesterday, now");
  again.OnRun([=] { return RunReset(session, *reset); });

  auto removed = std::make_shared<std::string>();
  Command remove =
      group.AddVerb({"remove", "", "Remove a group", "  carillon group remove billing"});
  remove.Positional("GROUP", removed.get(), "the group", Names::kOther);
  remove.OnRun([=] { return RunGroupRemove(session, *removed); });
}

}  // namespace carillon
