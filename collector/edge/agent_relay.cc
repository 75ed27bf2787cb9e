#include "collector/edge/agent_relay.h"

#include <simdjson.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/ingest/json_text.h"
#include "base/text/controls.h"
#include "ring/report/collector_status.h"

namespace carillon {
namespace {

// Advice prints the name as part of a command.
bool IsAgentName(std::string_view name) {
  constexpr std::size_t kMaxBytes = 200;
  return !name.empty() && name.size() <= kMaxBytes &&
         std::ranges::all_of(name, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':';
         });
}

std::string SourceProblemsOf(simdjson::dom::object report) {
  simdjson::dom::array problems;
  if (report["problems"].get(problems) != simdjson::SUCCESS) return "[]";
  std::string json = "[";
  for (const simdjson::dom::element problem : problems) {
    std::string_view kind;
    std::string_view text;
    if (problem["kind"].get(kind) != simdjson::SUCCESS || kind != kSourceUnreadable ||
        problem["text"].get(text) != simdjson::SUCCESS) {
      continue;
    }
    if (json.size() > 1) json += ',';
    JsonObjectWriter object(&json);
    object.AddText("kind", kind);
    object.AddText("severity", "warning");
    object.AddText("text", EscapeControls(text));
    object.AddText("next", kFixSource);
    object.End();
  }
  return json + "]";
}

// Returns a key that identifies the agent, and the report as the cluster gets it.
StatusOr<std::pair<std::string, std::string>> RelayedReport(std::string_view tenant,
                                                            std::string_view report) {
  constexpr std::size_t kMaxDepth = 8;  // the nodes put the report into a document of theirs
  simdjson::dom::parser parser(AgentRelay::kMaxReportBytes);
  simdjson::dom::object root;
  std::string_view own_name;
  double uptime = 0;
  if (report.size() > AgentRelay::kMaxReportBytes ||
      parser.allocate(report.size(), kMaxDepth) != simdjson::SUCCESS ||
      parser.parse(report.data(), report.size()).get(root) != simdjson::SUCCESS ||
      root["uptime_seconds"].get(uptime) != simdjson::SUCCESS ||
      root["name"].get(own_name) != simdjson::SUCCESS || !IsAgentName(own_name)) {
    return InvalidArgument("the body must be an agent's /status, of at most {} bytes",
                           AgentRelay::kMaxReportBytes);
  }
  std::string name = fmt::format("{}/{}", tenant, own_name);
  std::string json;
  JsonObjectWriter object(&json);
  object.AddText("name", name);
  object.Add("relayed", "true");
  object.Add("problems", SourceProblemsOf(root));
  for (const auto& [key, value] : root) {
    const bool is_reserved = key == "name" || key == "relayed" || key == "problems" ||
                             key == "forgotten" || key == "heard_seconds_ago";
    if (!is_reserved) object.Add(key, simdjson::minify(value));
  }
  object.End();
  std::string_view process_id;  // cloned machines have one name
  if (root["process_id"].get(process_id) != simdjson::SUCCESS) process_id = {};
  return std::pair(fmt::format("{} {}", name, process_id), std::move(json));
}

}  // namespace

StatusOr<std::string> AgentRelay::Hear(std::string_view tenant, std::string_view report) {
  if (!report.empty()) {
    ASSIGN_OR_RETURN(auto relayed, RelayedReport(tenant, report));
    const std::lock_guard lock(mutex_);
    if (waiting_.size() < kMaxWaiting || waiting_.contains(relayed.first)) {
      waiting_[relayed.first] = std::move(relayed.second);
    }
  }
  const ClusterTime time = clock_->cluster_time().value_or(ClusterTime());
  return fmt::format(R"({{"time_ms":{},"time_is_settled":{}}})", time.ms(), time.is_settled);
}

void AgentRelay::Forward(const std::function<bool(const std::vector<std::string>&)>& send) {
  std::vector<std::string> names;
  std::vector<std::string> reports;
  std::unique_lock lock(mutex_);
  std::size_t bytes = 0;
  for (const auto& [name, report] : waiting_) {
    bytes += report.size();
    if (bytes > kMaxBatchBytes) break;
    names.push_back(name);
    reports.push_back(report);
  }
  lock.unlock();
  if (!send(reports)) return;
  lock.lock();
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto found = waiting_.find(names[i]);
    if (found != waiting_.end() && found->second == reports[i]) waiting_.erase(found);
  }
}

std::optional<ClusterTime> AgentRelay::TimeOfResponse(std::string_view body) {
  simdjson::dom::parser parser;
  simdjson::dom::object root;
  std::uint64_t ms = 0;
  bool is_settled = false;
  const bool has_time = parser.parse(body.data(), body.size()).get(root) == simdjson::SUCCESS &&
                        root["time_ms"].get(ms) == simdjson::SUCCESS &&
                        root["time_is_settled"].get(is_settled) == simdjson::SUCCESS;
  return has_time ? ClusterTime::OfMs(ms, is_settled) : std::nullopt;
}

}  // namespace carillon
