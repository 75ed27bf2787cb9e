#include "feed/jobs/deletion_leftovers.h"

#include <algorithm>
#include <iterator>

#include <absl/strings/str_split.h>
#include <fmt/ranges.h>

#include "base/model/event_name.h"
#include "base/model/warning_kind.h"
#include "base/text/units.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

// `names` are checked, so they need no quoting. SQL has the text of a type, not its name.
std::string NameCondition(std::string_view column, const std::optional<std::string>& names) {
  if (!names) return "";
  std::vector<std::string> texts = absl::StrSplit(*names, ',');
  for (std::string& text : texts) text = TextOfName(text);
  return fmt::format(" AND {} IN ('{}')", column, fmt::join(texts, "','"));
}

// `place`: a condition on the time and the dc.
std::string SelectMatches(const DeletionRequest& request, const std::string& place) {
  const DeletionFilter& filter = request.filter;
  return fmt::format(
      "SELECT dc, count(*), max(epoch) FROM bucket.\"{}\" events WHERE {}{}{}{} AND ({}\n) "
      "GROUP BY dc ORDER BY dc",
      request.bucket, place, filter.cell ? fmt::format(" AND cell = '{}'", *filter.cell) : "",
      NameCondition("type", filter.type), NameCondition("subtype", filter.subtype), *request.where);
}

std::string CountedMatches(std::int64_t events) {
  return Counted(static_cast<std::uint64_t>(events), "matching event");
}

// A person is erased dc by dc if some are replicated, and a writer may have used another by
// mistake.
std::vector<std::string> LeftInOtherDcs(const DeletionRequest& request,
                                        const SearchEvents& search) {
  if (!request.filter.dc) return {};
  const std::string place =
      fmt::format("epoch >= {} AND epoch < {} AND dc <> '{}'", request.range.first,
                  request.range.limit, *request.filter.dc);
  const auto found = search(SelectMatches(request, place));
  if (!found.ok()) {
    return {fmt::format("may leave matches in other dcs, where the search failed: {}",
                        Message(found.status()))};
  }
  std::vector<std::string> warnings;
  for (const EventsOfDc& one : *found) {
    warnings.push_back(fmt::format("leaves {} in dc {}", CountedMatches(one.events), one.dc));
  }
  return warnings;
}

// "To now" reads as "all so far", but leaves out this second, and what fast clocks have dated.
std::vector<std::string> LeftAfterNow(const DeletionRequest& request, const SearchEvents& search) {
  constexpr std::uint64_t kMaxRequestAge = 2;  // "now" was read before the request was sent
  constexpr std::uint64_t kMaxFutureSeconds = 86'400 + 60;  // that a node can be set to accept
  const std::uint64_t end = request.range.limit.value();
  const std::uint64_t now = WallSeconds(request.now);
  if (end > now || end + kMaxRequestAge < now) return {};
  std::string place = fmt::format("epoch >= {} AND epoch < {}", end, end + kMaxFutureSeconds);
  if (request.filter.dc) place += fmt::format(" AND dc = '{}'", *request.filter.dc);
  const auto found = search(SelectMatches(request, place));
  if (!found.ok()) {
    return {fmt::format("may leave matches after its range, where the search failed: {}",
                        Message(found.status()))};
  }
  EventsOfDc all;
  for (const EventsOfDc& one : *found) {
    all.events += one.events;
    all.last_second = std::max(all.last_second, one.last_second);
  }
  if (all.events == 0) return {};
  return {fmt::format("leaves {}, dated up to {}: end its range later", CountedMatches(all.events),
                      TextOfTime(all.last_second * kSecondUs))};
}

}  // namespace

std::vector<std::string> WarningsOfLeftovers(const DeletionRequest& request,
                                             const SearchEvents& search) {
  if (!request.where) return {};
  std::vector<std::string> warnings = LeftInOtherDcs(request, search);
  std::ranges::move(LeftAfterNow(request, search), std::back_inserter(warnings));
  for (std::string& warning : warnings) warning.insert(0, kLeftoverWarning);
  return warnings;
}

}  // namespace carillon
