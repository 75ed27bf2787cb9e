#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "collector/dialects/dialect.h"
#include "collector/edge/reception.h"
#include "collector/user_agent/user_agent_cache.h"
#include "net/http/http_exchange.h"

namespace carillon {

// One request of a client and what becomes of its events. At steady state a request allocates
// nothing here.
//
// Threads: as HttpExchange.
class Exchange final : public HttpExchange, public EdgeRequest {
 public:
  std::string_view Header(std::string_view name) const override { return request.Header(name); }
  std::vector<std::pair<std::string_view, std::string_view>> Headers() const override;
  std::string_view ParsedUserAgent() const override;

  // Sets the views of EdgeRequest: of the head, and of the body with its padding.
  void FinishHead();
  void Finish();
  // The body was packed: what is in unpacked() is the body from now on.
  std::string* unpacked() { return &unpacked_; }
  void UseUnpacked();

  // Empties `events`, and frees the memory of a large request.
  void ClearEvents();
  void Clear() override;

  // Who reads User-Agent, and what was read before; both or neither.
  const UserAgentParser* user_agents = nullptr;
  UserAgentCache* user_agent_cache = nullptr;

  const Dialect* dialect = nullptr;
  SentEvents events;
  EdgeOutcome outcome;
  std::optional<EdgeAnswer> own_answer;  // instead of a dialect's answer
  bool origin_refused = false;
  std::uint32_t mirror_per_million = 0;  // of requests like this
  std::optional<Admission> admission;    // once it is admitted
  Instant refuse_at{};                   // if it waits for room; the zero: it never did

 private:
  std::string unpacked_;
};

}  // namespace carillon
