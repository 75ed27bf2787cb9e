#include "ring/changes/ring_upgrade.h"

#include <array>

namespace carillon {
namespace {

bool Runs(Health health) {
  return health == Health::kAlive || health == Health::kDegraded;
}

}  // namespace

std::string_view VersionOfLevel(RingLevel level) {
  constexpr std::array kVersions = {"?",   "0.1", "0.2", "0.3", "0.4",  "0.5",
                                    "0.6", "0.7", "0.8", "0.9", "0.10", "0.11"};
  static_assert(kVersions.size() == kNewestLevel + 1);
  return level < kVersions.size() ? kVersions[level] : "newer";
}

std::vector<std::string> MissingForLevel(const ClusterView& view, RingLevel level) {
  std::vector<std::string> missing;
  for (std::size_t i = 0; i < view.state->members.size(); ++i) {
    const std::string& name = view.state->members[i].name;
    const MemberHealth& member = view.HealthOf(i);
    if (!Runs(member.health)) {
      missing.push_back(fmt::format("{} is {}", name, ToString(member.health)));
    } else if (member.level == kLevelUnknown) {
      missing.push_back(fmt::format("{} has not reported its version yet", name));
    } else if (member.level < level) {
      missing.push_back(fmt::format("{} runs version {}", name, VersionOfLevel(member.level)));
    }
  }
  return missing;
}

StatusOr<ClusterState> WithLevel(const ClusterState& state, RingLevel level) {
  if (level > kNewestLevel) {
    return InvalidArgument("unknown level {}: this node supports levels up to {}", level,
                           kNewestLevel);
  }
  if (state.level >= level) {
    return FailedPrecondition("the cluster already works as version {}",
                              VersionOfLevel(state.level));
  }
  ClusterState next =
      NextVersionOf(state, fmt::format("upgraded to version {}", VersionOfLevel(level)));
  next.level = level;
  return next;
}

Status CheckNewcomer(const ClusterState& state, RingLevel newest) {
  if (newest >= state.level) return OkStatus();
  return FailedPrecondition(
      "the cluster works as version {0}, but the joining node runs an older one: start it with "
      "version {0} or later",
      VersionOfLevel(state.level));
}

}  // namespace carillon
