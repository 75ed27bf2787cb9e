#include "ring/changes/ring_upgrade.h"

#include <algorithm>

#include "ring/changes/bucket_change.h"

namespace carillon {
namespace {

bool Runs(Health health) {
  return health == Health::kAlive || health == Health::kDegraded;
}

}  // namespace

std::string_view VersionOfLevel(RingLevel level) {
  switch (level) {
    case kLevelUnknown:
      return "?";
    case kLevel1:
      return "0.1";
    case kLevel2:
      return "0.2";
    case kLevel3:
      return "0.3";
    case kLevel4:
      return "0.4";
    case kLevel5:
      return "0.5";
    case kLevel6:
      return "0.6";
    case kLevel7:
      return "0.7";
    case kLevel8:
      return "0.8";
    case kLevel9:
      return "0.9";
    default:
      return "newer";
  }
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

StatusOr<ClusterState> WithLevel(const ClusterState& state, RingLevel level,
                                 std::uint64_t now_seconds) {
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
  if (state.level < kLevel6 && level >= kLevel6) {
    next.ttls_known_since = now_seconds;
    MakeExtensionsPermanent(now_seconds, &next.ttl_changes);
  }
  AdjustDictionaryReplicas(state, &next);
  return next;
}

Status CheckNewcomer(const ClusterState& state, RingLevel newest) {
  if (std::max(newest, kLevel1) >= state.level) return OkStatus();
  return FailedPrecondition(
      "the cluster works as version {}, but the joining node runs {}: start it with version {} or "
      "later",
      VersionOfLevel(state.level), VersionOfLevel(std::max(newest, kLevel1)),
      VersionOfLevel(state.level));
}

}  // namespace carillon
