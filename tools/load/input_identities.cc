#include "tools/load/input_identities.h"

#include <fmt/format.h>

#include "base/hash.h"

namespace carillon {
namespace {

// The names that logrotate and its like give a file, from the present one back to the first:
// app.log.2.gz, app.log.2, app.log.1.gz, app.log.1, app.log. Or app.log-20261224, app.log.
std::vector<std::string> NamesOfRotated(std::string_view name) {
  constexpr int kMaxRotations = 99;
  std::vector<std::string> names = {std::string(name)};
  std::string_view packing;
  for (const std::string_view ending : {".gz", ".zst", ".xz", ".bz2", ".lz4"}) {
    if (name.ends_with(ending)) packing = ending;
  }
  name.remove_suffix(packing.size());
  if (!packing.empty()) names.emplace_back(name);
  const std::string_view log = name.substr(0, name.find_last_not_of("0123456789.-_") + 1);
  const std::string_view suffix = name.substr(log.size());
  // In web-1 and web-2, the numbers name two logs.
  const bool has_extension = log.substr(log.rfind('/') + 1).contains('.');
  if (suffix.size() < 2 || (suffix[0] != '.' && (suffix[0] != '-' || !has_extension))) return names;
  int number = 1;
  while (number <= kMaxRotations && suffix != fmt::format(".{}", number)) ++number;
  for (int earlier = number > kMaxRotations ? 0 : number - 1; earlier > 0; --earlier) {
    if (!packing.empty()) names.push_back(fmt::format("{}.{}{}", log, earlier, packing));
    names.push_back(fmt::format("{}.{}", log, earlier));
  }
  names.emplace_back(log);
  return names;
}

}  // namespace

InputIdentity InputIdentities::Of(const std::string& name, std::string_view head) {
  if (name.empty()) return {};
  InputIdentity identity{.source = Hash64(name)};
  if (!name.starts_with(host_ + ":/")) return identity;
  const std::vector<std::string> names = NamesOfRotated(name);
  for (const std::string& one : names) identity.former.push_back(Hash64(one));
  if (head.size() < kHeadBytes) return identity;
  const std::uint64_t content = Hash64(fmt::format("{}\n{}", host_, head));
  // Two logs that exist side by side are two, however they begin.
  if (logs_.try_emplace(content, names.back()).first->second == names.back()) {
    identity.source = content;
  }
  return identity;
}

}  // namespace carillon
