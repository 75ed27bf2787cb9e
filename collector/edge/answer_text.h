#pragma once

#include <string>
#include <string_view>

#include "base/time/clock.h"
#include "collector/dialects/dialect.h"
#include "net/http/http_exchange.h"

// Answers to clients of the collector.
namespace carillon {

struct AnswerContext {
  std::string_view origin;  // the request's, to be allowed to read the answer; empty: none
  bool may_ask = true;      // for a name and a password, with 401: by Basic
  Duration retry_after{0};  // with 429 and 503; at least a second is said
};

// Answers the exchange.
void WriteAnswer(const EdgeAnswer& answer, const AnswerContext& context, HttpExchange* exchange);

// To whoever asks whether he may send: yes, always; the key decides later. `requested_headers`:
// Access-Control-Request-Headers of a browser. `webhook_origin`: WebHook-Request-Origin of a source
// of CloudEvents.
EdgeAnswer PreflightAnswer(std::string_view requested_headers, std::string_view webhook_origin);

// {"error":"..."}.
EdgeAnswer ProblemAnswer(int status, std::string_view text);

}  // namespace carillon
