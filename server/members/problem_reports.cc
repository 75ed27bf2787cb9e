#include "server/members/problem_reports.h"

#include <algorithm>

#include <simdjson.h>

#include "base/model/problem_table.h"
#include "ring/report/member_problems.h"
#include "ring/report/ring_json.h"
#include "ring/report/ring_summary.h"

namespace carillon {
namespace {

std::string StringIn(const simdjson::dom::element& object, std::string_view key) {
  std::string_view value;
  return std::string(object[key].get(value) == simdjson::SUCCESS ? value : "");
}

bool FlagIn(const simdjson::dom::element& object, std::string_view key) {
  bool value = false;
  return object[key].get(value) == simdjson::SUCCESS && value;
}

ClusterProblem ProblemFrom(const simdjson::dom::element& object) {
  ClusterProblem problem{.kind = ReceivedKind(StringIn(object, "kind")),
                         .severity = SeverityNamed(StringIn(object, "severity")),
                         .node = StringIn(object, "node"),
                         .text = StringIn(object, "text"),
                         .next = StringIn(object, "next"),
                         .stops_node = FlagIn(object, "stops_node")};
  simdjson::dom::array buckets;
  if (object["buckets"].get(buckets) != simdjson::SUCCESS) return problem;
  for (const simdjson::dom::element bucket : buckets) {
    std::string_view name;
    if (bucket.get(name) == simdjson::SUCCESS) problem.buckets.emplace_back(name);
  }
  return problem;
}

StatusOr<ClusterProblems> ProblemsInReport(const StatusOr<std::string>& report) {
  RETURN_IF_ERROR(report.status());
  simdjson::dom::parser parser;
  simdjson::dom::element json;
  simdjson::dom::array list;
  if (parser.parse(simdjson::padded_string(*report)).get(json) != simdjson::SUCCESS ||
      json["problems"].get(list) != simdjson::SUCCESS) {
    return DataLoss("its report is malformed");
  }
  ClusterProblems problems;
  for (const simdjson::dom::element one : list) problems.push_back(ProblemFrom(one));
  if (json["advice"].get(list) != simdjson::SUCCESS) return problems;
  for (const simdjson::dom::element one : list) {
    ClusterProblem& advice = problems.emplace_back(ProblemFrom(one));
    advice.kind = ReceivedKind(advice.kind.name(), HealthVerdict::kAllWell);
  }
  return problems;
}

}  // namespace

// A node takes a kind in `problems` that it does not know for a failure. So the advice that is
// newer than version 0.8 has a member of its own.
void WriteReportedProblems(ClusterProblems problems, JsonWriter* json) {
  const auto newer =
      std::stable_partition(problems.begin(), problems.end(), [](const ClusterProblem& problem) {
        return problem.kind != "watermark_stands" && problem.kind != "writer_behind";
      });
  const ClusterProblems advice(newer, problems.end());
  problems.erase(newer, problems.end());
  json->Key("problems");
  WriteProblems(problems, json);
  json->Key("advice");
  WriteProblems(advice, json);
}

ClusterProblems ProblemsInReports(const ClusterView& view,
                                  const std::vector<StatusOr<std::string>>& reports) {
  ClusterProblems problems;
  for (const std::size_t i : ByName(*view.state)) {
    const Member& member = view.state->members[i];
    if (member.node == view.viewer) continue;
    const StatusOr<ClusterProblems> own = ProblemsInReport(reports[i]);
    if (own.ok()) {
      problems.insert(problems.end(), own->begin(), own->end());
    } else if (IsWell(view.HealthOf(i)) && view.HealthOf(i).level > kLevel1) {
      problems.push_back(
          {.kind = KnownKind("unreported"),
           .node = member.name,
           .text = fmt::format("{} has not reported its status: {}", member.name,
                               Message(own.status())),
           .next = fmt::format("carillon --endpoint {} ring status", member.address)});
    }
  }
  return problems;
}

}  // namespace carillon
