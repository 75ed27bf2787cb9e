#include "server/access/request_uses.h"

#include <functional>

namespace carillon {

void RequestCounts::Add(const RequestCounts& other) {
  requests += other.requests;
  time += other.time;
  answered += other.answered;
  bytes_in += other.bytes_in;
  bytes_out += other.bytes_out;
}

std::size_t RequestUses::Hash::operator()(const Name& name) const {
  const std::hash<std::string_view> hash;
  return hash(name.who) + 31 * (hash(name.call) + 31 * hash(name.object));
}

void RequestUses::Add(const Name& name, const RequestCounts& counts, Instant now) {
  auto found = uses_.find(name);
  if (found == uses_.end()) {
    if (uses_.size() >= kMost) MakeRoom(now);
    Key key{.who = std::string(name.who),
            .call = std::string(name.call),
            .object = std::string(name.object)};
    if (uses_.size() >= kMost) key = {.who = std::string(kOthers), .call = "", .object = ""};
    found = uses_.try_emplace(std::move(key)).first;
  }
  found->second.counts.Add(counts);
  found->second.last = now;
}

void RequestUses::MakeRoom(Instant now) {
  constexpr auto kEvery = std::chrono::seconds(1);  // it looks at all of them
  if (now - made_room_ < kEvery) return;
  made_room_ = now;
  std::erase_if(uses_, [&](const auto& one) { return now - one.second.last >= kKept; });
}

std::vector<RequestUse> RequestUses::All() const {
  std::vector<RequestUse> all;
  all.reserve(uses_.size());
  for (const auto& [key, use] : uses_)
    all.push_back({.who = key.who, .call = key.call, .object = key.object, .counts = use.counts});
  return all;
}

}  // namespace carillon
