#include "base/model/retry_hint.h"

#include <algorithm>

#include "base/reason.h"

namespace carillon {

Status WithRetryHint(const Status& status, Duration wait) {
  using std::chrono::milliseconds;
  const auto rounded =
      std::chrono::ceil<milliseconds>(std::clamp<Duration>(wait, milliseconds(1), kMaxRetryHint));
  ErrorFacts facts = FactsOf(status);
  facts.retry_after_ms = static_cast<std::uint64_t>(rounded.count());
  const std::string text = fmt::format("{}: try again in {} ms", Message(status), rounded.count());
  return WithFacts(MakeStatus(status.code(), text), facts);
}

std::optional<Duration> RetryHintOf(const Status& status) {
  const std::uint64_t ms = FactsOf(status).retry_after_ms;
  if (ms == 0) return std::nullopt;
  return std::chrono::milliseconds(ms);
}

}  // namespace carillon
