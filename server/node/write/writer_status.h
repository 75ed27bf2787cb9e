#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"

// What a node knows of writers. Plain data.
namespace carillon {

// Where a writer's requests come from. Only the nodes that it sends them to know that.
struct WriterOrigin {
  std::string address = {};  // without a port
  std::string user = {};
  std::string cell = {};  // of its last chunk
  friend bool operator==(const WriterOrigin&, const WriterOrigin&) = default;
};

enum class WriterState : std::uint8_t {
  kLive,     // seconds wait for its seal
  kGivenUp,  // it was silent for too long, and is live again when it is heard
  kLeft,     // it has left, and is live again when it seals
};

struct WriterStatus {
  std::string dc;
  std::uint64_t number = 0;
  Epoch sealed = {};
  std::uint64_t heard_at = 0;  // seconds since 1970
  WriterState state = WriterState::kLive;
  WriterOrigin origin = {};
  std::string name = {};   // as in Seal
  bool is_shared = false;  // lately, two processes have used the name

  std::string Name() const { return name.empty() ? std::to_string(number) : name; }
  friend bool operator==(const WriterStatus&, const WriterStatus&) = default;
};

// The writers of a bucket at one time.
struct WriterList {
  std::uint64_t now_seconds = 0;
  std::map<std::string, Epoch> watermarks = {};  // by dc
  std::vector<WriterStatus> writers = {};        // the live ones first, from the slowest
  bool partial = false;
  // By a writer's number: the name of the collector, or the source of the replication, that it is.
  std::map<std::uint64_t, std::string> collectors = {};
  std::map<std::uint64_t, std::string> replications = {};

  // The seconds that have ended after `epoch`.
  std::uint64_t LagOf(Epoch epoch) const { return SecondsSince(epoch.value() + 1); }
  std::uint64_t SecondsSince(std::uint64_t time) const {
    return now_seconds > time ? now_seconds - time : 0;
  }
};

}  // namespace carillon
