#include "server/http/anomalies_route.h"

#include <atomic>
#include <cmath>
#include <memory>

#include <fmt/ranges.h>

#include "base/json_writer.h"
#include "feed/alerts/anomaly_search.h"
#include "server/catalog/alerts.h"
#include "server/catalog/catalog_service.h"
#include "server/http/json_reader.h"
#include "server/http/problem_json.h"
#include "server/http/query_route.h"

namespace carillon {
namespace {

StatusOr<AnomalyRequest> ParseAnomalyRequest(ByteSpan body) {
  AnomalyRequest request;
  AnomalySource& source = request.source;
  const std::map<std::string_view, std::string*> texts = {{"bucket", &source.bucket},
                                                          {"where", &source.where},
                                                          {"by", &source.by},
                                                          {"errors", &source.errors},
                                                          {"duration", &source.duration}};
  const std::map<std::string_view, std::uint64_t*> numbers = {
      {"from", &request.from}, {"to", &request.to}, {"step", &request.step}};
  RETURN_IF_ERROR(ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    if (const auto text = texts.find(name); text != texts.end()) {
      ASSIGN_OR_RETURN(*text->second, JsonText(name, value));
    } else if (const auto number = numbers.find(name); number != numbers.end()) {
      ASSIGN_OR_RETURN(*number->second, JsonUnsigned(name, value, kEveryEpoch.limit.value()));
    } else if (name == "parameters") {
      ASSIGN_OR_RETURN(const QueryRequest query, ParseQueryRequest(R"({"sql":"-","parameters":)" +
                                                                   simdjson::minify(value) + "}"));
      request.parameters = {.values = query.parameters, .texts = query.texts};
    } else {
      return InvalidArgument("unknown member '{}'", name);
    }
    return OkStatus();
  }));
  return request;
}

std::string LevelJson(std::optional<double> level) {
  return level && std::isfinite(*level) ? fmt::format("{:.6g}", *level) : "null";
}

std::string SeriesNameJson(const std::optional<std::string>& name) {
  return name ? JsonString(*name) : "null";
}

std::string FindingJson(const AnomalyReport& report, const AnomalyReport::Finding& finding) {
  const LevelChange& change = finding.change;
  return fmt::format(R"({{"series":{},"measure":"{}","kind":"{}","start":{},"end":{},)"
                     R"("began_earlier":{},"usual":{},"level":{},"score":{}}})",
                     SeriesNameJson(finding.series), ToString(change.measure),
                     ToString(change.kind), report.SecondOf(change.first),
                     change.is_ongoing ? "null" : std::to_string(report.SecondOf(change.limit)),
                     change.began_earlier, LevelJson(change.usual), LevelJson(change.level),
                     LevelJson(change.score));
}

std::string VerdictJson(const AnomalyReport::Series& series) {
  std::vector<std::string> judged;
  std::vector<std::string> not_judged;
  for (const Measure measure : kMeasures) {
    const std::string_view why = series.verdict.not_judged[static_cast<std::size_t>(measure)];
    if (why.empty()) {
      judged.push_back(JsonString(ToString(measure)));
    } else {
      not_judged.push_back(
          fmt::format(R"({{"measure":"{}","reason":{}}})", ToString(measure), JsonString(why)));
    }
  }
  return fmt::format(R"({{"series":{},"judged":[{}],"not_judged":[{}],"usual_rate":{}}})",
                     SeriesNameJson(series.name), fmt::join(judged, ","),
                     fmt::join(not_judged, ","), LevelJson(series.verdict.usual_rate));
}

std::string AnomalyReportJson(const AnomalyReport& report) {
  std::vector<std::string> warnings;
  std::vector<std::string> changes;
  std::vector<std::string> series;
  for (const std::string& warning : report.warnings) warnings.push_back(JsonString(warning));
  for (const auto& finding : report.findings) changes.push_back(FindingJson(report, finding));
  for (const auto& one : report.series) series.push_back(VerdictJson(one));
  return fmt::format(R"({{"from":{},"to":{},"step":{},"earlier_days":{},"errors":{},"duration":{},)"
                     R"("partial":{},"warnings":[{}],"changes":[{}],"series":[{}],)"
                     R"("series_left_out":{}}})"
                     "\n",
                     report.window.from, report.window.to, report.window.step, report.earlier_days,
                     JsonString(report.errors), JsonString(report.duration), report.is_partial,
                     fmt::join(warnings, ","), fmt::join(changes, ","), fmt::join(series, ","),
                     report.series_left_out);
}

}  // namespace

void HandleAnomalies(const RouteContext& context, HttpRequest request, Reply reply) {
  if (context.catalog == nullptr) return reply(Problem(Unimplemented("this node has no catalog")));
  StatusOr<AnomalyRequest> parsed = ParseAnomalyRequest(request.body);
  if (!parsed.ok()) return reply(Problem(parsed.status()));
  const auto has_gone = std::make_shared<std::atomic<bool>>(false);
  if (request.when_client_goes) request.when_client_goes([has_gone] { *has_gone = true; });
  const auto body = std::make_shared<std::string>();
  const auto search = [wanted = *std::move(parsed), has_gone, body](const CatalogCall& call) {
    if (!call.run_query) return Unimplemented("SQL is not available on this node");
    RETURN_IF_ERROR(CheckName("bucket", wanted.source.bucket));
    RETURN_IF_ERROR(call.require(Right::kRead, wanted.source.bucket));
    RETURN_IF_ERROR(CheckBucketOpen(call, wanted.source.bucket));
    QueryCaller caller = QueryCallerOf(call);
    caller.is_cancelled = [&] { return *has_gone || call.is_cancelled(); };
    ASSIGN_OR_RETURN(const AnomalyReport report,
                     FindAnomalies(wanted, call.store()->NowSeconds(), call.run_query, caller));
    *body = AnomalyReportJson(report);
    return OkStatus();
  };
  context.catalog->Run(
      request.visit.caller, search, [body, reply = std::move(reply)](const Status& status) {
        reply(status.ok() ? TextResponse(kJsonType, std::move(*body)) : Problem(status));
      });
}

}  // namespace carillon
