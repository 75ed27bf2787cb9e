#include "server/start_warnings.h"

#include <algorithm>
#include <vector>

#include "base/loopback.h"
#include "base/model/chunk_key.h"
#include "base/process/log.h"
#include "server/shell/gossip_socket.h"

namespace carillon {
namespace {

// A node that has a ring does not leave it for another one by itself.
void SayIfAlone(const ClusterState& state, const ServerConfig& config, const std::string& address) {
  if (OtherSeed(config, address).empty() || state.members.size() > 1) return;
  LogWarning(
      "--join {} is ignored: this node is alone in cluster {} already, and only a node with empty "
      "data directories joins another",
      OtherSeed(config, address), state.cluster);
}

// `name` and `rack` count only when a node joins. A difference may show a cloned machine.
void WarnIfStoredDiffers(const ServerConfig& config, const ClusterState& state,
                         const Member& self) {
  const ServerConfig defaults;
  const bool is_misnamed = config.name != self.name && config.name != defaults.name;
  if (is_misnamed && config.expected_nodes > 1 && state.members.size() == 1) {
    LogWarning(
        "name = {0} is ignored: the data directory holds a cluster in which this node ran alone as "
        "{1}, and the other nodes will join that one. If you need none of its events, stop all "
        "nodes, empty their data directories, and start them again",
        config.name, self.name);
  } else if (is_misnamed) {
    LogWarning(
        "name = {0} is ignored: the data directory belongs to {1}, so this process runs as {1}. If "
        "the directory is a copy, keep the process whose address `carillon ring members` lists for "
        "{1}, and stop the other one. A new node needs empty data directories",
        config.name, self.name);
  }
  if (config.rack != self.rack && config.rack != defaults.rack) {
    LogWarning(
        "rack = {0} is ignored: the ring has {1} in rack {2}; to move it, run `carillon ring rack "
        "{1} {0}`",
        config.rack, self.name, self.rack);
  }
}

void WarnIfOpen(const ServerConfig& config, const ClusterState& state) {
  if (ListensHere(config) || !config.insecure_listen_anywhere) return;
  if (state.users.users.empty()) {
    LogWarning(
        "insecure_listen_anywhere: anyone who reaches this node may read, write, and change "
        "everything, until there is a user (carillon user create NAME)");
  } else {
    LogWarning(
        "insecure_listen_anywhere: without TLS, passwords and tokens can be read on the network");
  }
}

void WarnIfRemovalComesTooLate(const ServerConfig& config) {
  const std::uint64_t watermark = config.watermark_free_percent;
  if (watermark == 0 || watermark >= config.min_free_percent) return;
  LogWarning(
      "watermark_free_percent = {} is below min_free_percent = {}, so writes stop before old "
      "events are removed: raise watermark_free_percent above {}",
      watermark, config.min_free_percent, config.min_free_percent);
}

}  // namespace

bool ListensHere(const ServerConfig& config) {
  return IsLoopback(config.listen) && (config.http.empty() || IsLoopback(config.http));
}

std::string OtherSeed(const ServerConfig& config, const std::string& address) {
  if (config.expected_nodes != 0) return "";
  for (const std::string& seed : JoinAddresses(config)) {
    if (seed != address) return seed;
  }
  return "";
}

void WarnIfUnreachable(const ServerConfig& config) {
  const std::string& address = config.advertise.empty() ? config.listen : config.advertise;
  const std::vector<std::string> seeds = JoinAddresses(config);
  const auto port_of = [](const std::string& one) { return one.substr(one.rfind(':') + 1); };
  for (const std::string& own : {config.listen, config.http}) {
    constexpr std::uint64_t kPorts = 65'536;
    const StatusOr<std::uint64_t> port = ParseDecimal("port", port_of(own), kPorts * kPorts);
    if (port.value_or(0) < kPorts) continue;
    LogWarning("the port of {} is above 65535: correct it", own);
  }
  const auto has_http_port = [&](const std::string& seed) {
    return port_of(seed) == port_of(config.http);
  };
  if (config.expected_nodes > 1 && std::ranges::all_of(seeds, has_http_port)) {
    LogWarning("`join` has the port of `http`: it needs the port of each node's `listen`");
  } else if (IsWildcard(address) && !seeds.empty()) {
    LogWarning("other machines cannot reach this node at the wildcard address {}: set `advertise`",
               address);
  } else if (IsLoopback(address) && !std::ranges::all_of(seeds, IsLoopback)) {
    LogWarning("other machines cannot reach this node at the loopback address {}: set `listen`",
               address);
  } else if (!IsLoopback(config.listen) && !seeds.empty() && ResolvesToLoopback(config.listen)) {
    LogWarning(
        "listen = {} resolves to a loopback address, which other machines cannot reach: correct "
        "/etc/hosts, or listen on 0.0.0.0 and set `advertise`",
        config.listen);
  }
}

void WarnOfConfig(const ServerConfig& config, const ClusterState& state, const NodeId& self,
                  const std::string& address) {
  if (const Member* member = state.FindMember(self)) WarnIfStoredDiffers(config, state, *member);
  SayIfAlone(state, config, address);
  WarnIfOpen(config, state);
  WarnIfRemovalComesTooLate(config);
}

}  // namespace carillon
