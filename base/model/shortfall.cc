#include "base/model/shortfall.h"

#include <vector>

#include <fmt/format.h>

#include "base/model/loss_warning.h"
#include "base/reason.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

std::string TextOfEdge(Epoch epoch) {
  return TextOfTime(static_cast<std::int64_t>(epoch.value()) * 1'000'000);
}

std::string RemedyOf(const Shortfall& shortfall) {
  switch (shortfall.cause) {
    case Shortfall::Cause::kReplicasDown:
      return "repair what carillon ring status reports";
    case Shortfall::Cause::kUnreadableChunk:
      return "restore it from a backup, follow carillon ring status";
    case Shortfall::Cause::kUndecodableChunk:
      return "delete that second of its type";
    case Shortfall::Cause::kLoss:
      return "put back what you can and run " + CommandToCloseLoss(shortfall.bucket);
    case Shortfall::Cause::kEarlyRemoval:
      return "begin at " + TextOfEdge(shortfall.seconds.limit);
    case Shortfall::Cause::kMissingWriter:
      return "let the writer send those seconds, dismiss it with carillon seconds --dismiss";
    case Shortfall::Cause::kGapInView:
      return fmt::format("give the hour up with carillon delete --bucket {} --from {} --to {}",
                         shortfall.bucket, shortfall.seconds.first, shortfall.seconds.limit);
    case Shortfall::Cause::kExpiry:
      break;
  }
  return "begin further from the ttl, read faster";
}

}  // namespace

std::string Shortfall::Describe() const {
  std::string range;
  if (seconds.first != Epoch()) range = " from " + TextOfEdge(seconds.first);
  if (seconds.limit < Epoch(kMaxEpoch)) {
    range += (range.empty() ? " before " : " to ") + TextOfEdge(seconds.limit);
  }
  return fmt::format("events of {}{} may be missing: {}", bucket, range, detail);
}

Status Shortfall::Refusal() const {
  const StatusCode code =
      cause == Cause::kReplicasDown ? StatusCode::kUnavailable : StatusCode::kDataLoss;
  const std::string message =
      fmt::format("{}; {}{}", Describe(), RemedyOf(*this), kRefusalOfPartialMark);
  return WithReason(MakeStatus(code, message), ErrorReason::kPartialAnswer);
}

Shortfall ShortfallOfReplicas(std::string_view bucket, const EpochRange& seconds,
                              const Status& last_error) {
  std::string detail = "too few replicas respond";
  if (!last_error.ok()) detail += fmt::format(" ({})", Message(last_error));
  return {Shortfall::Cause::kReplicasDown, std::string(bucket), seconds, std::move(detail)};
}

bool IsLastingDamage(const Status& error) {
  const StatusCode code = error.code();
  return code == StatusCode::kDataLoss || code == StatusCode::kInvalidArgument ||
         code == StatusCode::kNotFound;
}

Shortfall ShortfallOfChunk(std::string_view bucket, const ChunkKey& key, const Status& error) {
  return {
      IsLastingDamage(error) ? Shortfall::Cause::kUnreadableChunk : Shortfall::Cause::kReplicasDown,
      std::string(bucket),
      {.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)},
      fmt::format("chunk {} cannot be read ({})", ToString(key), Message(error))};
}

Shortfall ShortfallOfDecoding(std::string_view bucket, const ChunkKey& key, const Status& error) {
  Shortfall shortfall = ShortfallOfChunk(bucket, key, error);
  shortfall.cause = Shortfall::Cause::kUndecodableChunk;
  return shortfall;
}

Shortfall ShortfallOfExpiry(std::string_view bucket, Epoch first) {
  return {Shortfall::Cause::kExpiry,
          std::string(bucket),
          {.first = first, .limit = Epoch(kMaxEpoch)},
          "they expired during the read"};
}

Shortfall ShortfallOfLoss(std::string_view bucket, const BucketLoss& loss) {
  const bool is_early = loss.cause == LossCause::kEarlyRemoval;
  return {is_early ? Shortfall::Cause::kEarlyRemoval : Shortfall::Cause::kLoss, std::string(bucket),
          loss.seconds, std::string(TextOfLossCause(loss.cause))};
}

Shortfall ShortfallOfViewGap(std::string_view view, const EpochRange& hour) {
  return {Shortfall::Cause::kGapInView, std::string(view), hour,
          "the view could not store this hour whole before its events expired"};
}

std::optional<Shortfall> FindLoss(std::string_view bucket, const BucketEdges& edges,
                                  const EpochRange& range) {
  const std::vector<BucketLoss> losses = edges.LossesIn(range);
  if (losses.empty()) return std::nullopt;
  return ShortfallOfLoss(bucket, losses.front());
}

}  // namespace carillon
