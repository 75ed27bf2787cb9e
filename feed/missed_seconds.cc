#include "feed/missed_seconds.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/model/loss_warning.h"
#include "base/time/clock.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFirstReportPause = 10;  // seconds
constexpr std::uint64_t kLongestReportPause = 3600;

}  // namespace

void MissedSeconds::Observe(Epoch oldest, std::uint64_t ttl_seconds, std::uint64_t now) {
  Add({.first = oldest, .limit = EdgesOf({.ttl_seconds = ttl_seconds}, now).shown}, now);
}

void MissedSeconds::ObserveLosses(Epoch oldest, const BucketEdges& edges, std::uint64_t now) {
  const EpochRange ahead{.first = oldest, .limit = Epoch(now + 1)};
  std::vector<BucketLoss> losses = edges.LossesIn(ahead);
  std::ranges::sort(losses, {}, [](const BucketLoss& loss) { return loss.seconds.first; });
  for (const BucketLoss& loss : losses) {
    Add({.first = std::max(loss.seconds.first, ahead.first),
         .limit = std::min(loss.seconds.limit, ahead.limit)},
        now);
  }
}

void MissedSeconds::Add(EpochRange range, std::uint64_t now) {
  if (IsFromFuture(missed_at_, now)) *this = {};
  if (recent_) range.first = std::max(range.first, recent_->limit);
  if (range.first >= range.limit) return;
  if (now >= missed_at_ + kLongestReportPause) pause_seconds_ = 0;
  recent_ = {.first = Recent(now).value_or(range).first, .limit = range.limit};
  unreported_ = {.first = unreported_.value_or(range).first, .limit = range.limit};
  missed_at_ = now;
}

std::optional<EpochRange> MissedSeconds::TakeReport(std::uint64_t now) {
  if (!unreported_ || now < report_at_) return std::nullopt;
  pause_seconds_ = std::clamp(2 * pause_seconds_, kFirstReportPause, kLongestReportPause);
  report_at_ = now + pause_seconds_;
  return std::exchange(unreported_, std::nullopt);
}

std::optional<EpochRange> MissedSeconds::Recent(std::uint64_t now) const {
  if (IsFromFuture(missed_at_, now)) return std::nullopt;
  return now < missed_at_ + kRememberedSeconds ? recent_ : std::nullopt;
}

std::string DescribeMissed(std::string_view who, std::string_view bucket, const EpochRange& range) {
  const auto text = [](Epoch epoch) {
    const std::string exact = TextOfTime(static_cast<std::int64_t>(epoch.value()) * kSecondUs);
    return exact.substr(0, exact.find('.')) + 'Z';
  };
  return fmt::format("{} fell behind the ttl of bucket {}, and missed the events between {} and {}",
                     who, bucket, text(range.first), text(range.limit));
}

std::string DescribePassedLoss(std::string_view who, std::string_view bucket,
                               const BucketEdges& edges, const EpochRange& range) {
  std::string text;
  for (BucketLoss loss : edges.LossesIn(range)) {
    loss.seconds = {.first = std::max(loss.seconds.first, range.first),
                    .limit = std::min(loss.seconds.limit, range.limit)};
    text += (text.empty() ? fmt::format("{} has passed a loss: ", who) : "; ") +
            DescribeLoss(bucket, loss);
  }
  return text;
}

}  // namespace carillon
