#include "base/ingest/event_id.h"

#include <cstring>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/ingest/event_fields.h"
#include "base/text/units.h"

namespace carillon {

std::string_view IdOfEvent(JsonValue event, std::string* scratch) {
  const JsonValue id = event[kIdField];
  return id.IsString() || id.type() == JsonType::kNumber ? id.Text(scratch) : std::string_view();
}

bool MayHaveIds(std::string_view body) {
  // string_view::find would stop at each of the many quotes.
  constexpr std::string_view kName = R"("id")";
  constexpr std::string_view kEscapedLetter = R"(\u006)";
  return ::memmem(body.data(), body.size(), kName.data(), kName.size()) != nullptr ||
         body.contains(kEscapedLetter);
}

std::string_view ScopedId(std::string_view id, std::string_view scope, std::string* out) {
  const Hash128Value hash = Hash128(scope);
  *out = fmt::format("{}\n{:016x}{:016x}", id, hash.high, hash.low);
  return *out;
}

std::string_view IdsOfRequest::Next(std::string_view id, std::string_view line) {
  const std::uint32_t earlier = counts_[Hash64(ScopedId(id, line, &id_))]++;
  if (earlier > 0) id_ += fmt::format("\n{}", earlier);
  return id_;
}

std::string WarningOfUncheckedIds(std::size_t events) {
  return fmt::format(
      "stored {} without a check for repeats, because an `id` counts only beside a `timestamp`: "
      "if you repeat requests, add one, or send an Idempotency-Key",
      Counted(events, "event"));
}

}  // namespace carillon
