#include "base/model/completeness.h"

#include <algorithm>

#include "base/time/duration_text.h"

namespace carillon {

StatusOr<std::uint32_t> ParseWait(std::string_view parameter, std::string_view text) {
  const StatusOr<std::uint64_t> seconds = ParseDurationIn(text, std::chrono::seconds(1));
  if (seconds.ok() && *seconds >= 1 && *seconds <= kWriterWaitSeconds) {
    return static_cast<std::uint32_t>(*seconds);
  }
  return InvalidArgument("{} is '{}'; expected whole seconds from 1s to {}s", parameter, text,
                         kWriterWaitSeconds);
}

std::vector<std::string> NamesOfMissing(std::span<const MissingWriter> writers,
                                        const EpochRange& seconds, std::string_view dc) {
  std::vector<std::string> names;
  for (const MissingWriter& writer : writers) {
    const bool overlaps =
        writer.seconds.first < seconds.limit && seconds.first < writer.seconds.limit;
    if (overlaps && (dc.empty() || writer.dc == dc)) names.push_back(writer.name);
  }
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

Sealed SealedOf(std::span<const std::pair<std::string, Epoch>> watermarks,
                std::span<const std::string> idle_dcs, std::string_view dc) {
  Sealed live;
  Sealed greatest;
  for (const auto& [of, watermark] : watermarks) {
    if (!dc.empty() && of != dc) continue;
    const Epoch limit(watermark.value() + 1);
    greatest.limit = std::max(greatest.limit, limit);
    if (std::ranges::contains(idle_dcs, of)) continue;
    if (!live.has_live_writer() || limit < live.limit) live = {.limit = limit, .slowest_dc = of};
  }
  return live.has_live_writer() ? live : greatest;
}

}  // namespace carillon
