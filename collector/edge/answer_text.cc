#include "collector/edge/answer_text.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/ingest/json_text.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRequestedHeaderBytes = 1024;
constexpr std::string_view kAllowedHeaders =
    "authorization, content-type, content-encoding, x-write-key, x-td-write-key, x-td-fetch-api";

bool IsHeaderList(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == ',' || c == ' ';
  });
}

}  // namespace

void WriteAnswer(const EdgeAnswer& answer, const AnswerContext& context, HttpExchange* exchange) {
  exchange->BeginAnswer(answer.status, answer.content_type);
  std::string_view grpc_status;
  for (const auto& [name, value] : answer.headers) {
    if (name == kGrpcStatusHeader) {
      grpc_status = value;
    } else {
      exchange->AddHeader(name, value);
    }
  }
  if (!context.origin.empty()) {
    exchange->AddHeader("Access-Control-Allow-Origin", context.origin);
    exchange->AddHeader("Access-Control-Allow-Credentials", "true");
    exchange->AddHeader("Vary", "Origin");
    exchange->AddHeader("Access-Control-Expose-Headers", "Retry-After");
    exchange->AddHeader("Cross-Origin-Resource-Policy", "cross-origin");
  }
  if (answer.status == 429 || answer.status == 503) {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(context.retry_after).count();
    exchange->AddHeader("Retry-After", fmt::format("{}", std::max<std::int64_t>(seconds, 1)));
  }
  if (answer.status == 401 && context.may_ask) {
    exchange->AddHeader("WWW-Authenticate", "Basic realm=\"carillon\"");
  }
  if (!grpc_status.empty()) return exchange->EndGrpcAnswer(answer.body, grpc_status);
  exchange->EndAnswer(answer.body);
}

EdgeAnswer PreflightAnswer(std::string_view requested_headers, std::string_view webhook_origin) {
  const bool fine = !requested_headers.empty() &&
                    requested_headers.size() <= kMaxRequestedHeaderBytes &&
                    IsHeaderList(requested_headers);
  EdgeAnswer answer{.status = 200};
  answer.headers = {
      {"Allow", "GET, POST, PUT, OPTIONS"},
      {"Access-Control-Allow-Methods", "GET, POST, PUT, OPTIONS"},
      {"Access-Control-Allow-Headers", std::string(fine ? requested_headers : kAllowedHeaders)},
      {"Access-Control-Max-Age", "600"}};
  if (!webhook_origin.empty()) {
    answer.headers.emplace_back("WebHook-Allowed-Origin", webhook_origin);
    answer.headers.emplace_back("WebHook-Allowed-Rate", "*");
  }
  return answer;
}

EdgeAnswer ProblemAnswer(int status, std::string_view text) {
  EdgeAnswer answer{.status = status, .content_type = "application/json", .body = "{\"error\":"};
  AppendJsonString(text, &answer.body);
  answer.body += "}\n";
  return answer;
}

}  // namespace carillon
