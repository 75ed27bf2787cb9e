#include "tools/carillon/verbs/seconds_writers.h"

#include <algorithm>
#include <map>
#include <vector>

#include "base/contains.h"
#include "base/text/controls.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/clock.h"
#include "client/admin/catalog.h"
#include "proto/json_of_message.h"
#include "tools/carillon/output/table.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

// Empty fields of `filter` match every writer.
StatusOr<v1::ListWritersResponse> AskWriters(Session* session, const Filter& filter) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  v1::ListWritersRequest request;
  request.set_bucket(session->options.bucket);
  ASSIGN_OR_RETURN(v1::ListWritersResponse list, catalog->Call(request));
  auto& writers = *list.mutable_writers();
  const auto others = std::remove_if(writers.begin(), writers.end(), [&](const v1::Writer& one) {
    return (!filter.dc.empty() && one.dc() != filter.dc) ||
           (!filter.cell.empty() && one.cell() != filter.cell);
  });
  writers.erase(others, writers.end());
  return list;
}

// Empty: the cluster knows only its name.
std::string SenderOfWriter(const v1::Writer& writer) {
  std::vector<std::string> parts;
  if (!writer.collector().empty()) parts.push_back("collector " + writer.collector());
  if (!writer.replication().empty()) parts.push_back("replication from " + writer.replication());
  if (!writer.cell().empty() && writer.cell() != writer.writer()) {
    parts.push_back("cell " + writer.cell());
  }
  if (!writer.user().empty()) parts.push_back("user " + writer.user());
  if (!writer.address().empty()) parts.push_back(writer.address());
  if (writer.shared()) parts.emplace_back("several processes");
  return fmt::format("{}", fmt::join(parts, ", "));
}

std::string WholeSecondsText(std::uint64_t seconds) {
  return seconds < 60 ? fmt::format("{} s", seconds) : FormatSeconds(static_cast<double>(seconds));
}

std::string WritersTable(const v1::ListWritersResponse& list, const std::string& bucket) {
  // On a terminal, the slowest writers must not scroll away.
  constexpr std::size_t kMaxRowsOnTerminal = 20;
  if (list.writers().empty()) return fmt::format("no writer seals the seconds of {}\n", bucket);
  Table table({{"writer"},
               {"dc"},
               {"state"},
               {"last seal"},
               {"lag", kRight},
               {"last heard", kRight},
               {"sender"}});
  std::map<std::string, std::size_t> rows;  // by state
  std::size_t left_out = 0;
  for (const v1::Writer& writer : list.writers()) {
    if (++rows[writer.state()] > kMaxRowsOnTerminal && IsTerminal(1)) {
      ++left_out;
      continue;
    }
    const bool has_sealed = writer.sealed() != 0;
    table.Add({writer.writer(), writer.dc(), writer.state(),
               has_sealed ? FormatTime(Epoch(writer.sealed())) : "-",
               has_sealed ? WholeSecondsText(writer.lag_seconds()) : "-",
               WholeSecondsText(writer.heard_seconds_ago()) + " ago", SenderOfWriter(writer)});
  }
  std::string text = table.Render();
  if (left_out > 0) text += fmt::format("and {} more; a pipe gets all\n", FormatCount(left_out));
  return text;
}

}  // namespace

Outcome RunListWriters(Session* session, const RangeOptions& options) {
  ASSIGN_OR_USAGE(const Filter filter, options.MakeFilter());
  if (!filter.type.empty() || filter.subtype) {
    return UsageError(
        InvalidArgument("a seal covers all types: --writers takes only --dc and --cell"));
  }
  ASSIGN_OR_RETURN(const v1::ListWritersResponse list, AskWriters(session, filter));
  RETURN_IF_ERROR(session->out().Write(
      session->json() ? MessageJson(list) + "\n" : WritersTable(list, session->options.bucket)));
  if (!list.partial()) return ExitCode::kDone;
  PrintError("writers may be missing, or further ahead: nodes are down (ring status)");
  return ExitCode::kPartial;
}

Outcome RunDismissWriter(Session* session, const RangeOptions& options, const std::string& name) {
  ASSIGN_OR_USAGE(const Filter filter, options.MakeFilter());
  ASSIGN_OR_RETURN(const v1::ListWritersResponse list, AskWriters(session, filter));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  const std::string& bucket = session->options.bucket;
  const std::uint64_t number = SealOf(name, {}).number();
  std::vector<std::string> dcs;
  for (const v1::Writer& writer : list.writers()) {
    if (SealOf(writer.writer(), {}).number() != number) continue;
    RETURN_IF_ERROR(client->CommitSecond(CommitOfLeave(bucket, writer.dc(), name, Now())));
    dcs.push_back(writer.dc());
  }
  if (dcs.empty()) {
    return NotFound("bucket {} has no writer '{}'; carillon seconds --writers lists them", bucket,
                    name);
  }
  RETURN_IF_ERROR(session->out().Write(
      session->json()
          ? fmt::format("{{\"dismissed\":{}}}\n", JsonString(name))
          : fmt::format("dismissed writer {} in dc {}; readers wait for it again if it returns\n",
                        name, fmt::join(dcs, ", "))));
  return ExitCode::kDone;
}

bool IsHeldByWriter(const SecondsPage& page, const std::string& dc, const EpochRange& range) {
  constexpr std::uint64_t kLongWaitSeconds = 30;
  const std::uint64_t limit =
      std::min(range.limit.value(), WallSeconds(SystemClock().WallNow()) - kLongWaitSeconds);
  return std::ranges::any_of(page.watermarks, [&](const auto& mark) {
    return (dc.empty() || mark.first == dc) && mark.second.value() + 1 < limit &&
           !Contains(page.idle_dcs, mark.first);
  });
}

void NameSlowestWriter(Session* session, const std::string& dc) {
  const auto list = AskWriters(session, {.dc = dc});
  if (!list.ok() || list->writers().empty() || list->writers(0).state() != "live") return;
  const v1::Writer& slowest = list->writers(0);
  const std::string sender = SenderOfWriter(slowest);
  PrintError(fmt::format("newer seconds wait for the seal of writer {}{}; --writers lists all",
                         slowest.writer(),
                         sender.empty() ? "" : " (" + EscapeControls(sender) + ")"));
}

}  // namespace carillon
