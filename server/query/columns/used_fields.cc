#include "server/query/columns/used_fields.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/model/epoch_set.h"
#include "query/events/log_columns.h"

namespace carillon {
namespace {

constexpr std::string_view kMagicOfUses = "CRLNUSE1";
constexpr std::uint8_t kFolds = 1;
constexpr std::uint8_t kIsExact = 2;

}  // namespace

void UsedFields::Note(const std::string& bucket, std::span<const sql::FieldPath> paths,
                      std::uint64_t now) {
  const std::scoped_lock lock(mutex_);
  std::vector<Use>& uses = uses_[bucket];
  for (const sql::FieldPath& path : paths) {
    const auto last = std::ranges::find(uses, path, &Use::path);
    if (last == uses.end() || last->at / kHourSeconds != now / kHourSeconds) is_changed_ = true;
    if (last != uses.end()) uses.erase(last);
    if (uses.size() == kMaxFields) uses.erase(uses.begin());
    uses.push_back({.path = path, .at = now});
  }
}

std::vector<sql::FieldPath> UsedFields::Of(const std::string& bucket, std::uint64_t now) {
  const std::scoped_lock lock(mutex_);
  for (auto& [name, uses] : uses_) {
    const auto is_unused = [&](const Use& use) {
      return use.at + (use.path.parts.empty() ? kKeepSearchSeconds : kKeepSeconds) < now;
    };
    if (std::erase_if(uses, is_unused) > 0) is_changed_ = true;
  }
  std::vector<sql::FieldPath> paths;
  std::ranges::transform(uses_[bucket], std::back_inserter(paths), &Use::path);
  std::erase_if(uses_, [](const auto& of_bucket) { return of_bucket.second.empty(); });
  return paths;
}

std::optional<Bytes> UsedFields::TakeChanges() {
  const std::scoped_lock lock(mutex_);
  if (!std::exchange(is_changed_, false)) return std::nullopt;
  Bytes body;
  for (const auto& [bucket, uses] : uses_) {
    for (const auto& [path, at] : uses) {
      PutString(&body, bucket);
      PutVarint(&body, at);
      PutFixed(&body, static_cast<std::uint8_t>((path.folds ? kFolds : 0) |
                                                (path.is_exact ? kIsExact : 0)));
      PutVarint(&body, path.parts.size());
      for (const std::string& part : path.parts) PutString(&body, part);
    }
  }
  Bytes bytes(kMagicOfUses);
  PutFixed(&bytes, Crc32c(body));
  return bytes + body;
}

void UsedFields::Restore(ByteSpan bytes) {
  Decoder decoder(bytes);
  if (decoder.Take(kMagicOfUses.size()) != kMagicOfUses) return;
  const auto crc = decoder.Fixed<std::uint32_t>();
  if (crc != Crc32c(bytes.substr(bytes.size() - decoder.remaining()))) return;
  while (decoder.remaining() > 0) {
    const std::string bucket(decoder.String());
    const std::uint64_t at = decoder.Varint();
    const auto flags = decoder.Fixed<std::uint8_t>();
    sql::FieldPath path{
        .parts = {}, .folds = (flags & kFolds) != 0, .is_exact = (flags & kIsExact) != 0};
    for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
      path.parts.emplace_back(decoder.String());
    }
    // An earlier release has saved the names of its own rule.
    if (sql::LogColumnAt(path.parts)) path = sql::ResolveLogColumn(sql::OwnFieldOf(path));
    if (!decoder.failed()) Note(bucket, {&path, 1}, at);
  }
  const std::scoped_lock lock(mutex_);
  is_changed_ = false;
}

}  // namespace carillon
