#pragma once

#include <cstddef>
#include <functional>

#include "client/client.h"
#include "tools/bench/http_nodes.h"

// The readers of `carillon bench steady --follow`. They learn of new chunks only from the nodes,
// and decompress no large one. Each blocks its thread, and ends at its first error.
namespace carillon {

struct SteadyFollower {
  Epoch from;
  std::function<void(std::size_t value_bytes)> on_chunk;
  std::function<bool()> is_wanted;  // asked several times a second; false ends the follower
};

// Reads Client::Follow, as `carillon tail` does.
Status FollowByClient(Client* client, const SteadyFollower& follower);
// Reads GET /v1/events?follow=1&compress=1 from the node `turn`, or the same with complete=1.
Status FollowByHttp(const HttpNodes& nodes, std::size_t turn, const SteadyFollower& follower,
                    bool is_complete);

}  // namespace carillon
