#include "server/feed/hook_post.h"

#include <chrono>

#include "net/http/curl_request.h"
#include "query/values/value.h"

namespace carillon {
namespace {

constexpr auto kTimeout = std::chrono::seconds(30);
constexpr std::size_t kMaxAnswerBytes = std::size_t{8} << 20;
constexpr long kTooManyRequests = 429;
constexpr long kTimedOut = 408;

HookAnswer Failure(CURLcode code) {
  // It took the request and ended without an answer: perhaps that very request ended it.
  const bool broke_off =
      code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR || code == CURLE_PARTIAL_FILE;
  const HookAnswer::Kind otherwise =
      code == CURLE_OPERATION_TIMEDOUT ? HookAnswer::Kind::kFailed : HookAnswer::Kind::kAway;
  return {.kind = broke_off ? HookAnswer::Kind::kRefused : otherwise,
          .trouble = curl_easy_strerror(code),
          .body = {}};
}

HookAnswer Refusal(std::string trouble) {
  return {.kind = HookAnswer::Kind::kRefused, .trouble = std::move(trouble), .body = {}};
}

// Of a 2xx. Without a place to store it, the body does not matter.
HookAnswer Success(const Hook& hook, std::string_view body, bool is_cut) {
  if (hook.store.empty()) return {};
  if (is_cut)
    return Refusal(fmt::format("the response is larger than {} MiB", kMaxAnswerBytes >> 20));
  StatusOr<std::string> events = EventsOfAnswer(body);
  if (!events.ok()) return Refusal(std::string(Message(events.status())));
  return {.kind = HookAnswer::Kind::kDone, .trouble = {}, .body = *std::move(events)};
}

// The beginning of a body, on one line, for the log and for a terminal.
std::string Shortened(std::string_view body) {
  std::string text = sql::WholeText(body.substr(0, 200));
  for (char& c : text) {
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = ' ';
  }
  return text;
}

struct PostResponse {
  CURLcode code = CURLE_OK;
  long status = 0;
  std::string body = {};

  bool is_cut() const { return code == CURLE_WRITE_ERROR; }  // at kMaxAnswerBytes
  bool has_arrived() const { return code == CURLE_OK || is_cut(); }
  bool is_success() const { return status >= 200 && status < 300; }
  std::string Describe() const { return fmt::format("HTTP {}: {}", status, Shortened(body)); }
};

// The one place where a node calls a URL of a definition. Errors: as of AllowedHosts::Check.
StatusOr<PostResponse> PostIfAllowed(const AllowedHosts& allowed, const std::string& url,
                                     const std::vector<std::string>& header_lines, ByteSpan body,
                                     Duration timeout) {
  RETURN_IF_ERROR(allowed.Check(url));
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy(curl_easy_init(),
                                                                 &curl_easy_cleanup);
  if (easy == nullptr) return PostResponse{.code = CURLE_OUT_OF_MEMORY};
  const CurlHeaders headers = MakeCurlHeaders(header_lines);
  CurlAnswer answer{.body = {}, .limit = kMaxAnswerBytes};
  SetCurlRequest(easy.get(), {.url = url,
                              .method = "POST",
                              .body = body,
                              .headers = headers.get(),
                              .answer = &answer,
                              .connect_timeout = std::chrono::seconds(5),
                              .timeout = timeout,
                              .patience = std::chrono::seconds(0),
                              .ca_file = {}});
  PostResponse response{.code = curl_easy_perform(easy.get())};
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &response.status);
  response.body = std::move(answer.body);
  return response;
}

}  // namespace

HookAnswer PostToHook(const AllowedHosts& allowed, const Hook& hook, std::string_view query,
                      ByteSpan body) {
  const bool has_query = hook.url.find('?') != std::string::npos;
  const StatusOr<PostResponse> response = PostIfAllowed(
      allowed, fmt::format("{}{}{}", hook.url, has_query ? '&' : '?', query),
      {hook.events ? "Content-Type: application/x-ndjson" : "Content-Type: application/json",
       "X-Carillon-Hook: " + hook.name},
      body, kTimeout);
  if (!response.ok()) {
    return {.kind = HookAnswer::Kind::kAway,
            .trouble = std::string(Message(response.status())),
            .body = {}};
  }
  if (!response->has_arrived()) return Failure(response->code);
  if (response->is_success()) return Success(hook, response->body, response->is_cut());
  const long status = response->status;
  const bool is_refusal = status < 500 && status != kTooManyRequests && status != kTimedOut;
  return {.kind = is_refusal ? HookAnswer::Kind::kRefused : HookAnswer::Kind::kFailed,
          .trouble = response->Describe(),
          .body = {}};
}

Status PostAlert(const AllowedHosts& allowed, const Alert& alert, const std::string& body) {
  ASSIGN_OR_RETURN(const PostResponse response, PostIfAllowed(allowed, alert.url,
                                                              {"Content-Type: application/json",
                                                               "X-Carillon-Alert: " + alert.name},
                                                              body, std::chrono::seconds(10)));
  if (!response.has_arrived()) return Unavailable("{}", curl_easy_strerror(response.code));
  return response.is_success() ? OkStatus() : Unavailable("{}", response.Describe());
}

}  // namespace carillon
