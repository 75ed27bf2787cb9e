#include "tools/carillon/ring/plan_report.h"

#include <map>
#include <utility>

#include "base/text/units.h"
#include "tools/carillon/output/table.h"

namespace carillon {
namespace {

std::string Names(const PlannedChange& planned, const HomeList& members) {
  std::string text;
  for (const std::uint16_t member : members) {
    text += (text.empty() ? "" : " ") + planned.members[member].name;
  }
  return text;
}

// Moves that are alike: who gains, who loses; the old and new primary if only the order changes.
std::string KindOf(const PlannedChange& planned, const PlannedMove& move) {
  if (move.gains.empty() && move.loses.empty()) {
    return fmt::format("order only: {} before: {}", Names(planned, move.to),
                       Names(planned, move.from));
  }
  if (move.loses.empty()) return fmt::format("{} copies", Names(planned, move.gains));
  if (move.gains.empty()) return fmt::format("{} gives up", Names(planned, move.loses));
  return fmt::format("from {} to {}", Names(planned, move.loses), Names(planned, move.gains));
}

std::string BeforeAfter(std::size_t before, std::size_t after) {
  if (before == after) return fmt::format("{}", before);
  return fmt::format("{} -> {}", before, after);
}

std::string BytesText(std::uint64_t bytes, bool known) {
  return known ? FormatBytes(bytes) : "?";
}

std::string TimeText(const ChangePlan& plan) {
  if (plan.seconds > 0) return FormatSeconds(static_cast<double>(plan.seconds));
  return plan.bytes_known && plan.bytes_moved == 0 ? "0 s" : "not known";
}

std::string MembersTable(const PlannedChange& planned, bool bytes_known) {
  Table table({{"member"},
               {"partitions", kRight},
               {"primaries", kRight},
               {"gains", kRight},
               {"loses", kRight},
               {"bytes in", kRight},
               {"bytes out", kRight},
               {"peak", kRight},
               {"free", kRight}});
  const std::vector<Turnover> exchanges = TurnoversOf(planned);
  for (std::size_t i = 0; i < planned.members.size(); ++i) {
    const PlannedMember& member = planned.plan.members[i];
    table.Add({planned.members[i].name, BeforeAfter(member.copies_before, member.copies_after),
               BeforeAfter(member.primaries_before, member.primaries_after),
               FormatCount(exchanges[i].gained), FormatCount(exchanges[i].lost),
               BytesText(member.bytes_gained, bytes_known),
               BytesText(member.bytes_lost, bytes_known), BytesText(member.peak_bytes, bytes_known),
               member.free_bytes ? FormatBytes(*member.free_bytes) : "?"});
  }
  return table.Render();
}

std::string MovesTable(const PlannedChange& planned, bool bytes_known) {
  struct Group {
    std::vector<PartitionId> partitions;
    std::uint64_t bytes = 0;
  };
  std::map<std::string, Group> groups;
  for (const PlannedMove& move : planned.plan.moves) {
    Group& group = groups[KindOf(planned, move)];
    group.partitions.push_back(move.partition);
    group.bytes += move.bytes;
  }
  Table table({{"moves", kRight}, {"bytes", kRight}, {"what"}, {"partitions"}});
  for (const auto& [kind, group] : groups) {
    table.Add({FormatCount(group.partitions.size()), BytesText(group.bytes, bytes_known), kind,
               FormatPartitions(group.partitions)});
  }
  return table.Render();
}

// The nodes that own partitions after the plan. Empty: they are all in one rack.
std::string RacksLine(const PlannedChange& planned) {
  std::map<std::string, std::string> racks;
  for (std::size_t i = 0; i < planned.members.size(); ++i) {
    if (planned.plan.members[i].copies_after == 0) continue;
    std::string& names = racks[planned.members[i].rack];
    names += (names.empty() ? "" : " ") + planned.members[i].name;
  }
  if (racks.size() < 2) return "";
  std::string text;
  for (const auto& [rack, names] : racks) {
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", rack, names);
  }
  return fmt::format("racks: {}\n", text);
}

}  // namespace

std::string FormatPartitions(const std::vector<PartitionId>& partitions) {
  std::string text;
  for (std::size_t i = 0; i < partitions.size();) {
    std::size_t last = i;
    while (last + 1 < partitions.size() &&
           partitions[last + 1].value() == partitions[last].value() + 1) {
      ++last;
    }
    text += fmt::format("{}{}", text.empty() ? "" : " ", partitions[i]);
    if (last > i) text += fmt::format("-{}", partitions[last]);
    i = last + 1;
  }
  return text;
}

std::string ChangesText(const PlannedChange& planned) {
  const ChangePlan& plan = planned.plan;
  const bool bytes_known = plan.bytes_known;
  std::string text = MembersTable(planned, bytes_known);
  if (plan.moves.empty()) {
    text += "\nno partition moves\n";
  } else {
    text += "\n" + MovesTable(planned, bytes_known);
    text += fmt::format("\n{} {}, bytes {} (the least possible: {}), time {}\n",
                        FormatCount(plan.moves.size()),
                        plan.moves.size() == 1 ? "partition changes" : "partitions change",
                        bytes_known ? FormatBytes(plan.bytes_moved) : "not known",
                        bytes_known ? FormatBytes(plan.bytes_least) : "not known", TimeText(plan));
  }
  text += RacksLine(planned);
  for (const std::string& risk : plan.risks) text += fmt::format("risk: {}\n", risk);
  return text;
}

std::string PlanText(const PlannedChange& planned) {
  const std::string text = ChangesText(planned);
  if (planned.id.empty()) return text + "preview only: the plan is not saved\n";
  return text + fmt::format("plan {} is saved; carry it out with:\n  carillon ring commit {}\n",
                            planned.id, planned.id);
}

}  // namespace carillon
