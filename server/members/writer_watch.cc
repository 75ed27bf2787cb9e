#include "server/members/writer_watch.h"

#include <algorithm>

#include "base/model/chunk_info.h"
#include "base/model/problem_table.h"
#include "base/text/controls.h"
#include "base/text/units.h"

namespace carillon {
namespace {

// A writer counts as slow, or as silent, from this many seconds on.
constexpr std::uint64_t kSlowSeconds = 30;

std::string SecondsText(std::uint64_t seconds) {
  return FormatSeconds(static_cast<double>(seconds));
}

bool IsSilent(const WriterList& list, const WriterStatus& writer) {
  return list.SecondsSince(writer.heard_at) >= kSlowSeconds;
}

std::string HolderText(const WriterList& list, const WriterStatus& writer) {
  const std::string name = NameOfWriter(list, writer);
  if (IsSilent(list, writer)) {
    return fmt::format("{} has been silent for {}", name,
                       SecondsText(list.SecondsSince(writer.heard_at)));
  }
  if (writer.sealed <= Seal::kNothing) return fmt::format("{} has sealed nothing", name);
  return fmt::format("{} is {} behind", name, SecondsText(list.LagOf(writer.sealed)));
}

// Requires: there is a holder.
std::string HoldersText(const WriterList& list, const std::vector<const WriterStatus*>& holders) {
  std::vector<std::string> parts;
  for (const WriterStatus* writer : holders) {
    if (parts.size() < WriterWatch::kMaxNamed) parts.push_back(HolderText(list, *writer));
  }
  if (const std::size_t others = holders.size() - parts.size(); others > 0) {
    parts.push_back(fmt::format("and {} of the others too", FormatCount(others)));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

}  // namespace

std::string NameOfWriter(const WriterList& list, const WriterStatus& writer) {
  if (const auto found = list.collectors.find(writer.number); found != list.collectors.end()) {
    return "the collector " + EscapeControls(found->second);
  }
  if (const auto found = list.replications.find(writer.number); found != list.replications.end()) {
    return "the replication from " + EscapeControls(found->second);
  }
  const WriterOrigin& origin = writer.origin;
  std::vector<std::string> parts;
  if (!origin.address.empty()) {
    parts.push_back(origin.user.empty() ? origin.address : origin.user + " at " + origin.address);
  }
  if (!origin.cell.empty() && origin.cell != writer.name) parts.push_back("cell " + origin.cell);
  if (parts.empty()) return "writer " + writer.Name();
  return fmt::format("writer {} ({})", writer.Name(), fmt::join(parts, ", "));
}

bool WriterWatch::NeedsReports(const WriterList& own) const {
  return std::ranges::any_of(own.writers, [&](const WriterStatus& writer) {
    if (writer.state == WriterState::kGivenUp) return live_.contains({writer.dc, writer.number});
    return writer.state == WriterState::kLive && own.LagOf(writer.sealed) >= kSlowSeconds;
  });
}

std::vector<WriterStatus> WriterWatch::Observe(const WriterList& list, Instant now) {
  advice_.clear();
  numbers_.clear();
  if (list.partial) {
    dcs_.clear();
    return {};
  }
  const auto was_live = std::exchange(live_, {});
  std::vector<WriterStatus> given_up;
  std::map<std::string, std::vector<const WriterStatus*>> live;
  for (const WriterStatus& writer : list.writers) {
    if (writer.state == WriterState::kLive) {
      live[writer.dc].push_back(&writer);
      live_.emplace(writer.dc, writer.number);
    } else if (was_live.contains({writer.dc, writer.number})) {
      given_up.push_back(writer);
    }
  }
  std::erase_if(dcs_, [&](const auto& dc) { return !live.contains(dc.first); });
  for (const auto& [name, writers] : live) ObserveDc(list, name, writers, now);
  ObserveSharedNames(list);
  return given_up;
}

void WriterWatch::ObserveSharedNames(const WriterList& list) {
  std::vector<std::string> names;
  std::size_t count = 0;
  for (const WriterStatus& writer : list.writers) {
    if (writer.is_shared && ++count <= kMaxNamed) names.push_back(writer.Name());
  }
  if (count == 0) return;
  advice_.push_back(
      {.kind = KnownKind("writer_shared"),
       .buckets = {bucket_},
       .text = fmt::format("{} the same seconds again, so events come late: {}",
                           count == 1 ? "a writer seals" : Counted(count, "writer") + " seal",
                           fmt::join(names, ", ")),
       .next = "give each process its own name, and let it seal a second with its last request"});
}

// `live`: the slowest first.
void WriterWatch::ObserveDc(const WriterList& list, const std::string& name,
                            const std::vector<const WriterStatus*>& live, Instant now) {
  const auto found = list.watermarks.find(name);
  const bool has_watermark = found != list.watermarks.end();
  const Epoch watermark = has_watermark ? found->second : Seal::kNothing;
  const std::uint64_t age = list.LagOf(watermark);
  numbers_[name] = {.writers = live.size(),
                    .age_seconds = has_watermark ? std::optional(age) : std::nullopt};

  const auto [entry, is_new] = dcs_.try_emplace(name);
  Dc& dc = entry->second;
  if (is_new || watermark != dc.watermark) dc.stands_since = now;
  if (!is_new && live.front()->sealed > dc.least_seal) dc.least_seal_rose_at = now;
  dc.watermark = watermark;
  dc.least_seal = live.front()->sealed;
  dc.far_behind_since =
      age < kFarBehindSeconds ? std::nullopt : std::optional(dc.far_behind_since.value_or(now));
  if (now - std::min(dc.stands_since, dc.far_behind_since.value_or(now)) < kAdviceAfter) return;

  std::vector<const WriterStatus*> holders = live;
  std::erase_if(holders, [&](const WriterStatus* writer) {
    return list.LagOf(writer->sealed) < kSlowSeconds ||
           writer->sealed.value() >= watermark.value() + kSlowSeconds;
  });
  if (holders.empty()) return;
  // A silent writer is given up soon. One that is alone and never advances is a backfill.
  const bool is_running = !IsSilent(list, *holders.front());
  const bool others_wait = std::ranges::any_of(list.writers, [&](const WriterStatus& writer) {
    return writer.state == WriterState::kLive && list.LagOf(writer.sealed) < kSlowSeconds;
  });
  const bool advances = dc.least_seal_rose_at && now - *dc.least_seal_rose_at < kAdviceAfter / 2;
  const bool needs_admin = is_running && (others_wait || advances);
  advice_.push_back(
      {.kind = needs_admin ? KnownKind("writer_behind") : KnownKind("watermark_stands"),
       .buckets = {bucket_},
       .text = fmt::format("{}: {}",
                           has_watermark ? fmt::format("the seconds of the last {} in dc {} are "
                                                       "not complete",
                                                       SecondsText(age), name)
                                         : fmt::format("no second of dc {} is complete", name),
                           HoldersText(list, holders)),
       .next = fmt::format("{}carillon seconds --writers --bucket {}",
                           needs_admin ? "check its clock and its backlog, or stop it; " : "",
                           bucket_)});
}

}  // namespace carillon
