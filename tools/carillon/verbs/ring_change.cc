#include <functional>
#include <limits>
#include <memory>

#include "base/text/json_writer.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/ring_verbs.h"

namespace carillon {
namespace {

using Kind = StagedChange::Kind;

struct ChangeOptions {
  std::string node;
  std::string other;
  std::string weight;
  std::string rack;
};

// Makes the change where an endpoint answers; `done` says what has come of it.
Outcome Make(Session* session, const std::function<StatusOr<StateVersion>(ClusterAdmin*)>& change,
             const std::string& done) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  RETURN_IF_ERROR(admin->View().status());  // finds an endpoint that answers
  ASSIGN_OR_RETURN(const StateVersion version, change(admin));
  if (session->json()) {
    return session->out().Write(fmt::format("{{\"version\":{}}}\n", version));
  }
  return session->out().Write(fmt::format("{} (version {})\n", done, version));
}

Outcome RunStage(Session* session, Kind kind, const ChangeOptions& options) {
  RingChange change{.kind = kind,
                    .node = options.node,
                    .other = options.other,
                    .weight = 0,
                    .rack = options.rack};
  if (kind == Kind::kWeight) {
    ASSIGN_OR_USAGE(const std::uint64_t weight, ParseDecimal("weight", options.weight, kMaxWeight));
    change.weight = static_cast<std::uint32_t>(weight);
  }
  std::string done = "staged; next: carillon ring plan";
  if (kind == Kind::kRemove) {
    ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
    ASSIGN_OR_RETURN(const ClusterView view, admin->View());
    const auto node = FindMemberNamed(*view.state, options.node);
    const Member* member = node.ok() ? view.state->FindMember(*node) : nullptr;
    const bool at_once = member != nullptr && member->role != MemberRole::kNormal;
    if (at_once) done = fmt::format("{} is removed from the ring", member->name);
    const auto index = node.ok() ? view.state->IndexOf(*node) : std::nullopt;
    if (member != nullptr && !at_once && index && view.HealthOf(*index).health == Health::kAlive) {
      PrintWarning(
          fmt::format("{0} is alive: `carillon ring leave {0}` copies its data first, and is safer",
                      member->name));
    }
  }
  return Make(
      session, [&](ClusterAdmin* admin) { return admin->Stage(change); }, done);
}

struct StageText {
  Kind kind;
  const char* description;
  const char* node;   // nullptr: takes none
  const char* other;  // what comes behind it; nullptr: nothing
  const char* examples;
};

constexpr StageText kStages[] = {
    {Kind::kJoin, "Stage: a joining node gets partitions", "NODE", nullptr,
     "A new node stages this itself; after `ring clear` it can be staged again.\n\n"
     "  carillon ring join node4"},
    {Kind::kLeave, "Stage: a node hands over its partitions, and leaves", "NODE", nullptr,
     "  carillon ring leave node2"},
    {Kind::kReplace, "Stage: a joining node takes the place of another", "OLD", "NEW",
     "  carillon ring replace node2 node5"},
    {Kind::kRemove, "Stage: a permanently dead node is removed", "NODE", nullptr,
     "Its partitions are copied from the other replicas. A node that is joining, or leaving\n"
     "without partitions, is removed at once: nothing is staged.\n\n"
     "  carillon ring remove node2"},
    {Kind::kWeight, "Stage: a node's share of the partitions; 100 by default", "NODE", "WEIGHT",
     "  carillon ring weight node2 200"},
    {Kind::kRack, "Stage: a node is in another failure domain", "NODE", "RACK",
     "  carillon ring rack node2 rack3"},
    {Kind::kSplit, "Stage: every partition becomes two", nullptr, nullptr, "  carillon ring split"},
    {Kind::kRebalance, "Stage: partitions are spread evenly over the nodes", nullptr, nullptr,
     "  carillon ring rebalance"},
};

std::string* SecondOf(Kind kind, ChangeOptions* options) {
  if (kind == Kind::kReplace) return &options->other;
  return kind == Kind::kWeight ? &options->weight : &options->rack;
}

void AddStages(Command* ring, Session* session) {
  for (const StageText& stage : kStages) {
    auto options = std::make_shared<ChangeOptions>();
    Command verb =
        ring->AddVerb({std::string(ToString(stage.kind)), "", stage.description, stage.examples});
    if (stage.node != nullptr) {
      verb.Positional(stage.node, &options->node, "a node, by name or node id", Names::kMembers);
    }
    if (stage.other != nullptr) {
      verb.Positional(stage.other, SecondOf(stage.kind, options.get()),
                      stage.kind == Kind::kReplace  ? "a joining node"
                      : stage.kind == Kind::kWeight ? "0 (owns nothing) to 10000"
                                                    : "its name",
                      stage.kind == Kind::kReplace ? Names::kMembers : Names::kOther);
    }
    verb.OnRun([=, kind = stage.kind] { return RunStage(session, kind, *options); });
  }
}

StatusOr<std::uint32_t> RepairAt(const Session& session, const std::string& address) {
  ASSIGN_OR_RETURN(const auto admin, session.AdminOf(address));
  return admin->Repair();
}

Outcome RunRepair(Session* session, const std::string& node) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const ClusterView view, admin->View());
  NodeId only;
  if (!node.empty()) {
    ASSIGN_OR_RETURN(only, FindMemberNamed(*view.state, node));
  }
  Table table({{"member"}, {"pulls", Table::Align::kRight}, {"error"}});
  JsonWriter json;
  json.BeginArray();
  bool all_answered = true;
  for (const Member& member : view.state->members) {
    if (!node.empty() && member.node != only) continue;
    const StatusOr<std::uint32_t> pulls = RepairAt(*session, member.address);
    all_answered = all_answered && pulls.ok();
    const std::string error = pulls.ok() ? "" : Explain(pulls.status());
    table.Add({member.name, pulls.ok() ? fmt::format("{}", *pulls) : "-", error});
    json.BeginObject().Field("member", member.name);
    json.Field("pulls", pulls.ok() ? *pulls : 0).Field("error", error).EndObject();
  }
  RETURN_IF_ERROR(
      session->out().Write(session->json() ? json.EndArray().Take() + "\n" : table.Render()));
  return all_answered ? ExitCode::kDone : ExitCode::kPartial;
}

using Change = std::function<StatusOr<StateVersion>(ClusterAdmin*)>;

void AddPlain(Command* ring, Session* session, const VerbText& text, const std::string& done,
              const Change& change) {
  Command verb = ring->AddVerb(text);
  verb.OnRun([=] { return Make(session, change, done); });
}

struct ReadmitOptions {
  std::string node;
  bool accept_loss = false;
};

void AddReadmit(Command* ring, Session* session) {
  auto options = std::make_shared<ReadmitOptions>();
  Command verb = ring->AddVerb(
      {"readmit", "", "Let a dead node return with empty or old data directories",
       "The next node that joins under this name gets the node's partitions, and copies them\n"
       "from the other replicas. No plan is needed. A node that was reverted to a snapshot\n"
       "keeps its data directories, and copies only what it lacks.\n\n"
       "  carillon ring readmit node2\n"
       "  carillond --data DIR --name node2 --join node1:7480"});
  verb.Positional("NODE", &options->node, "a dead node, by name or node id", Names::kMembers);
  verb.Flag("--accept-loss", &options->accept_loss,
            "accept the loss of data that no other replica has");
  verb.OnRun([=] {
    return Make(
        session,
        [&](ClusterAdmin* admin) { return admin->Readmit(options->node, options->accept_loss); },
        fmt::format("{} may join; next: start it with empty data directories and --join; a node "
                    "that was reverted to a snapshot keeps its directories instead",
                    options->node));
  });
}

}  // namespace

void AddRingChanges(Command* ring, Session* session) {
  AddStages(ring, session);
  AddReadmit(ring, session);
  AddPlain(ring, session,
           {"clear", "", "Discard the staged changes and the saved plan", "  carillon ring clear"},
           "nothing is staged any more", [](ClusterAdmin* admin) { return admin->ClearStaged(); });
  AddPlain(ring, session,
           {"pause", "", "Pause the moves; running moves finish", "  carillon ring pause"},
           "paused", [](ClusterAdmin* admin) { return admin->Pause(true); });
  AddPlain(ring, session, {"resume", "", "Resume the moves", "  carillon ring resume"},
           "moves go on", [](ClusterAdmin* admin) { return admin->Pause(false); });
  AddPlain(ring, session,
           {"abort", "", "Leave partitions where they are, as far as that is still possible",
            "Partitions whose new replicas already serve reads finish their moves.\n\n  carillon "
            "ring abort"},
           "aborted", [](ClusterAdmin* admin) { return admin->AbortMoves(); });
  auto node = std::make_shared<std::string>();
  Command repair = ring->AddVerb(
      {"repair", "", "Make nodes copy missing data from other replicas now",
       "Otherwise each node compares with the other replicas once a minute. A node that has room "
       "again also copies back the events that it has removed early.\n\n"
       "  carillon ring repair\n"
       "  carillon ring repair --node node2"});
  repair.Value("--node", node.get(), "only this node", Names::kMembers);
  repair.OnRun([=] { return RunRepair(session, *node); });
}

}  // namespace carillon
