#include "server/feed/hook_post.h"

#include <chrono>

#include "net/http/curl_request.h"
#include "query/value.h"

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

}  // namespace

HookAnswer PostToHook(const Hook& hook, std::string_view query, ByteSpan body) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy(curl_easy_init(),
                                                                 &curl_easy_cleanup);
  if (easy == nullptr)
    return {.kind = HookAnswer::Kind::kAway, .trouble = "out of memory", .body = {}};
  const CurlHeaders headers = MakeCurlHeaders(
      {hook.events ? "Content-Type: application/x-ndjson" : "Content-Type: application/json",
       "X-Carillon-Hook: " + hook.name});
  CurlAnswer answer{.body = {}, .limit = kMaxAnswerBytes};
  const bool has_query = hook.url.find('?') != std::string::npos;
  SetCurlRequest(easy.get(), {.url = fmt::format("{}{}{}", hook.url, has_query ? '&' : '?', query),
                              .method = "POST",
                              .body = body,
                              .headers = headers.get(),
                              .answer = &answer,
                              .connect_timeout = std::chrono::seconds(5),
                              .timeout = kTimeout,
                              .patience = std::chrono::seconds(0),
                              .ca_file = {}});
  const CURLcode code = curl_easy_perform(easy.get());
  const bool is_cut = code == CURLE_WRITE_ERROR;  // at kMaxAnswerBytes
  if (code != CURLE_OK && !is_cut) return Failure(code);
  long status = 0;
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status >= 200 && status < 300) return Success(hook, answer.body, is_cut);
  const bool is_refusal = status < 500 && status != kTooManyRequests && status != kTimedOut;
  return {.kind = is_refusal ? HookAnswer::Kind::kRefused : HookAnswer::Kind::kFailed,
          .trouble = fmt::format("HTTP {}: {}", status, Shortened(answer.body)),
          .body = {}};
}

}  // namespace carillon
