#include "feed/services/backup/names.h"

#include <charconv>
#include <ctime>

#include <absl/strings/escaping.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include "base/model/epoch_set.h"

namespace carillon::backup {
namespace {

constexpr std::size_t kHexDigits = 16;

std::string HourText(std::uint64_t hour) {
  const absl::Time time = absl::FromUnixSeconds(static_cast<std::int64_t>(hour * kHourSeconds));
  return absl::FormatTime("%Y-%m-%dT%H", time, absl::UTCTimeZone());
}

std::string TokenText(ByteSpan token) {
  return absl::BytesToHexString({token.data(), token.size()});
}

// What is no number is 0. Callers print what they have parsed, and compare.
std::uint64_t NumberAt(std::string_view text, std::size_t at, std::size_t digits, int base = 10) {
  std::uint64_t number = 0;
  const std::string_view part = text.substr(std::min(at, text.size()), digits);
  std::from_chars(part.data(), part.data() + part.size(), number, base);
  return number;
}

std::uint64_t SecondsOfDate(std::uint64_t year, std::uint64_t month, std::uint64_t day) {
  if (year < 1970 || month < 1 || month > 12 || day < 1 || day > 31) return 0;
  std::tm parts{};
  parts.tm_year = static_cast<int>(year) - 1900;
  parts.tm_mon = static_cast<int>(month) - 1;
  parts.tm_mday = static_cast<int>(day);
  return static_cast<std::uint64_t>(::timegm(&parts));
}

std::optional<std::uint64_t> ParseHour(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash > 5) return std::nullopt;
  const std::uint64_t day = SecondsOfDate(NumberAt(text, 0, dash), NumberAt(text, dash + 1, 2),
                                          NumberAt(text, dash + 4, 2));
  const std::uint64_t hour = day / kHourSeconds + NumberAt(text, dash + 7, 2);
  const bool is_valid = HourText(hour) == text && hour <= kMaxEpoch / kHourSeconds;
  return is_valid ? std::optional(hour) : std::nullopt;
}

std::optional<FileId> ParseFileId(std::string_view text) {
  const std::uint64_t day =
      SecondsOfDate(NumberAt(text, 0, 4), NumberAt(text, 4, 2), NumberAt(text, 6, 2));
  const FileId id{.time = day + NumberAt(text, 9, 2) * kHourSeconds + NumberAt(text, 11, 2) * 60 +
                          NumberAt(text, 13, 2),
                  .random = NumberAt(text, 17, kHexDigits, 16)};
  return ToString(id) == text ? std::optional(id) : std::nullopt;
}

// Takes the last part off a path.
std::string_view TakeLastPart(std::string_view* path) {
  const std::size_t begin = path->rfind('/') + 1;
  const std::string_view part = path->substr(begin);
  *path = path->substr(0, begin == 0 ? 0 : begin - 1);
  return part;
}

}  // namespace

FileId NextFileId(const FileId& after, std::uint64_t now, std::uint64_t random) {
  // Ids of one second count up from a number below 2^63, in steps of at most 2^48.
  constexpr int kStepShift = 16;
  if (now > after.time) return {.time = now, .random = random >> 1};
  const FileId next{.time = after.time, .random = after.random + 1 + (random >> kStepShift)};
  return next > after ? next : FileId{.time = after.time + 1, .random = random >> 1};
}

std::string ToString(const FileId& id) {
  std::string time = TimeText(id.time);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return fmt::format("{}-{:016x}", time, id.random);
}

std::string DirectoryOf(std::string_view root, const BucketLife& bucket) {
  return fmt::format("{}{}~{}/", root, bucket.name, bucket.number);
}

std::string DirectoryOf(std::string_view root, const BucketHour& hour) {
  return fmt::format("{}{}/", DirectoryOf(root, hour.bucket), HourText(hour.hour));
}

std::string StateName(const FileId& id) {
  return kStatesRoot + ToString(id);
}

std::string PackName(const BucketHour& hour, const FileId& id) {
  return DirectoryOf(kPacksRoot, hour) + ToString(id);
}

std::string CatalogName(const BucketHour& hour, const FileId& id) {
  return DirectoryOf(kCatalogsRoot, hour) + ToString(id);
}

std::string ReceiptName(std::string_view file, ByteSpan token) {
  return fmt::format("{}{}{}{}", kReceiptsRoot, file, token.empty() ? "" : ".", TokenText(token));
}

std::optional<std::uint64_t> ParseHourDirectory(std::string_view name) {
  if (!TakeLastPart(&name).empty()) return std::nullopt;
  return ParseHour(TakeLastPart(&name));
}

std::optional<ParsedName> ParseName(std::string_view name) {
  const bool is_receipt = name.starts_with(kReceiptsRoot);
  if (is_receipt) name.remove_prefix(std::string_view(kReceiptsRoot).size());
  std::string_view file = TakeLastPart(&name);
  ParsedName parsed;
  if (const std::size_t dot = file.find('.'); is_receipt && dot != std::string_view::npos) {
    const std::string_view text = file.substr(dot + 1);
    for (std::size_t at = 0; at < text.size(); at += 2) {
      parsed.token += static_cast<char>(NumberAt(text, at, 2, 16));
    }
    if (text.empty() || TokenText(parsed.token) != text) return std::nullopt;
    file = file.substr(0, dot);
  }
  const std::optional<FileId> id = ParseFileId(file);
  if (!id) return std::nullopt;
  parsed.id = *id;
  if (std::string(name) + "/" == kStatesRoot) return parsed;
  if (!is_receipt && name.starts_with(kPassesRoot)) return parsed;
  parsed.hour = ParseHour(TakeLastPart(&name));
  TakeLastPart(&name);  // the bucket
  const std::string root = std::string(name) + "/";
  if (!parsed.hour || (root != kCatalogsRoot && root != kPacksRoot)) return std::nullopt;
  return parsed;
}

}  // namespace carillon::backup
