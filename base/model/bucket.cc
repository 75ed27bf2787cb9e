#include "base/model/bucket.h"

#include <algorithm>

#include "base/time/duration_text.h"

namespace carillon {

std::string_view ToString(SyncMode mode) {
  switch (mode) {
    case SyncMode::kAlways:
      return "always";
    case SyncMode::kInterval:
      return "interval";
    case SyncMode::kOs:
      return "os";
  }
  return "always";
}

StatusOr<SyncMode> ParseSyncMode(std::string_view text) {
  for (const SyncMode mode : {SyncMode::kAlways, SyncMode::kInterval, SyncMode::kOs}) {
    if (text == ToString(mode)) return mode;
  }
  return InvalidArgument("sync '{}': want always, interval, or os", text);
}

Status Validate(const BucketProperties& properties) {
  if (properties.n_val < 1 || properties.n_val > kMaxReplicas) {
    return InvalidArgument("n_val {} is not in 1..{}", properties.n_val, kMaxReplicas);
  }
  if (properties.w > properties.n_val) {
    return InvalidArgument("w {} is above n_val {}", properties.w, properties.n_val);
  }
  if (properties.ttl_seconds > kMaxTtlSeconds) {
    return InvalidArgument("ttl {} s is above {} s; use forever", properties.ttl_seconds,
                           kMaxTtlSeconds);
  }
  if (properties.max_chunk_bytes < kMinChunkBytesLimit ||
      properties.max_chunk_bytes > kMaxChunkBytesLimit) {
    return InvalidArgument("max_chunk_bytes {} is not in {}..{}", properties.max_chunk_bytes,
                           kMinChunkBytesLimit, kMaxChunkBytesLimit);
  }
  const std::string& pinned = properties.pinned_fields;
  if (pinned.size() > kMaxPinnedFieldsBytes) {
    return InvalidArgument("pinned_fields has more than {} bytes", kMaxPinnedFieldsBytes);
  }
  std::string parts = "." + pinned + ".";
  std::ranges::replace(parts, ',', '.');
  const auto is_no_letter = [](unsigned char c) {
    return c <= ' ' || std::string_view("\"'[]*>").find(static_cast<char>(c)) != std::string::npos;
  };
  const bool has_empty_name = parts.find("..") != std::string::npos;
  if (!pinned.empty() && (has_empty_name || std::ranges::any_of(pinned, is_no_letter))) {
    return InvalidArgument(
        "pinned_fields: want plain names with dots and commas, as in url,user.id");
  }
  return OkStatus();
}

StatusOr<std::uint64_t> ParseTtl(std::string_view text) {
  if (text == "forever") return 0;
  const StatusOr<std::uint64_t> seconds = ParseDurationIn(text, std::chrono::seconds(1));
  if (seconds.ok() && *seconds > 0 && *seconds <= kMaxTtlSeconds) return seconds;
  return InvalidArgument(
      "ttl '{}': want whole seconds up to {}, as in 8d or 1d12h (units s m h d w); or forever",
      text, FormatTtl(kMaxTtlSeconds));
}

std::string FormatTtl(std::uint64_t ttl_seconds) {
  if (ttl_seconds == 0) return "forever";
  if (ttl_seconds % 86400 == 0) return fmt::format("{}d", ttl_seconds / 86400);
  if (ttl_seconds % 3600 == 0) return fmt::format("{}h", ttl_seconds / 3600);
  if (ttl_seconds % 60 == 0) return fmt::format("{}m", ttl_seconds / 60);
  return fmt::format("{}s", ttl_seconds);
}

}  // namespace carillon
