#include "server/query/columns/used_fields.h"

#include <algorithm>
#include <iterator>

namespace carillon {

void UsedFields::Note(const std::string& bucket, std::span<const sql::FieldPath> paths,
                      std::uint64_t now) {
  const std::scoped_lock lock(mutex_);
  std::vector<Use>& uses = uses_[bucket];
  for (const sql::FieldPath& path : paths) {
    std::erase_if(uses, [&](const Use& use) { return use.path == path; });
    if (uses.size() == kMaxFields) uses.erase(uses.begin());
    uses.push_back({.path = path, .at = now});
  }
}

std::vector<sql::FieldPath> UsedFields::Of(const std::string& bucket, std::uint64_t now) {
  const std::scoped_lock lock(mutex_);
  for (auto& [name, uses] : uses_) {
    std::erase_if(uses, [&](const Use& use) { return use.at + kKeepSeconds < now; });
  }
  std::vector<sql::FieldPath> paths;
  std::ranges::transform(uses_[bucket], std::back_inserter(paths), &Use::path);
  std::erase_if(uses_, [](const auto& of_bucket) { return of_bucket.second.empty(); });
  return paths;
}

}  // namespace carillon
