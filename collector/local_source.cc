#include "collector/local_source.h"

#include <chrono>
#include <utility>

namespace carillon {

void LocalSource::Keep(const std::string& tenant, SentEvents* events,
                       std::function<void(EdgeOutcome)> done) {
  const auto now = std::chrono::floor<std::chrono::microseconds>(clock_->WallNow());
  const EventSource source{.tenant = tenant,
                           .received_us = now.time_since_epoch().count(),
                           .bytes = events->json_bytes(),
                           .sends_once = true};
  Admission admission;
  EdgeOutcome outcome = reception_->Admit(source, &admission);
  if (outcome.key_missing) {  // a local source has no key, and needs none if its tenant exists
    outcome.status =
        MakeStatus(outcome.status.code(),
                   fmt::format("no such tenant: run `carillon tenant create {}`", tenant));
  }
  if (!outcome.status.ok()) {
    outcome.status = Annotate(outcome.status, fmt::format("tenant '{}'", tenant));
    return done(std::move(outcome));
  }
  reception_->Keep(admission, source, events, &scratch_, std::move(done));
}

}  // namespace carillon
