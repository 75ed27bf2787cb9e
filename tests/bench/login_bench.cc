// What the gate costs: CPU of a put and of a get, of client and node together, on a ring that does
// not watch requests, on one that does, and on one with users. Rounds alternate, and the least of
// each is printed.
#include <algorithm>
#include <cstdio>
#include <vector>

#include "base/check.h"
#include "base/process/process_usage.h"
#include "client/client.h"
#include "net/login/authorization.h"
#include "net/login/password.h"
#include "ring/changes/user_change.h"
#include "tests/unit/server/whole_node.h"

namespace carillon {
namespace {

constexpr int kRounds = 40;
constexpr int kUsers = 200;
constexpr std::uint64_t kPuts = 100;         // of a round; each waits for the disk
constexpr std::uint64_t kGets = 2'000;       // of all that was put
constexpr std::size_t kValueBytes = 20'000;  // larger than what travels in batches
constexpr char kPassword[] = "correct horse";

struct Side {
  std::unique_ptr<WholeNode> node;
  std::unique_ptr<Client> client;
  std::uint64_t next = 0;
  std::vector<double> put = {};  // microseconds of a call, by round
  std::vector<double> get = {};
};

Side Open(bool watches, bool with_users) {
  Side side{.node = watches ? *WholeNode::Start() : *WholeNode::Start(nullptr)};
  ClientOptions options{.endpoints = {side.node->grpc_address()}};
  if (with_users) {
    const User user{.password = ToText(StorePassword(kPassword, std::string(kSaltBytes, 's'))),
                    .grants = {{kEveryBucket, RightsOf(Right::kAdmin)}}};
    for (int i = 0; i < kUsers; ++i) {
      CHECK(side.node
                ->Change([&](const ClusterState& state) {
                  return WithUserCreated(state, fmt::format("user{}", i), user);
                })
                .ok());
    }
    options.login = {.user = "user100", .password = kPassword};
  }
  side.client = *Client::Connect(options);
  return side;
}

void Run(Side* side) {
  const Epoch epoch(WallSeconds(SystemClock().WallNow()));
  const std::uint64_t first = side->next;
  const auto key = [&](std::uint64_t number) {
    return ChunkKey{.epoch = epoch, .dc = "1", .cell = "c", .type = "T", .number = number};
  };
  const SharedBytes value(Bytes(kValueBytes, 'v'));
  const double began = OwnCpuSeconds();
  for (; side->next < first + kPuts; ++side->next) {
    CHECK(side->client->PutChunk("events", key(side->next), value).ok());
  }
  const double stored = OwnCpuSeconds();
  for (std::uint64_t i = 0; i < kGets; ++i) {
    CHECK(side->client->GetChunk("events", key(first + i % kPuts)).ok());
  }
  side->put.push_back((stored - began) * 1e6 / kPuts);
  side->get.push_back((OwnCpuSeconds() - stored) * 1e6 / kGets);
}

// What the gate takes of it.
double GateMicroseconds(const Side& side) {
  constexpr int kEntries = 200'000;
  const std::string header = AuthorizationOf({.user = "user100", .secret = kPassword});
  const double began = OwnCpuSeconds();
  for (int i = 0; i < kEntries; ++i) {
    const Shown shown{.authorization = header, .address = "127.0.0.1"};
    CHECK(side.node->core()->gate()->Enter(shown, "GetChunk", "events").ok());
  }
  return (OwnCpuSeconds() - began) * 1e6 / kEntries;
}

// Whatever else runs on the machine only adds.
double Least(const std::vector<double>& values) {
  return *std::min_element(values.begin(), values.end());
}

void Measure() {
  Side blind = Open(false, false);
  Side open = Open(true, false);
  Side closed = Open(true, true);
  for (int round = 0; round < kRounds; ++round) {
    Side* const sides[] = {&blind, &open, &closed};
    for (int i = 0; i < 3; ++i) Run(sides[(round + i) % 3]);  // each is first as often
  }
  std::printf("CPU of a call, client and node together, the least of %d rounds\n", kRounds);
  std::printf("          not watched   watched   by a password among 200\n");
  std::printf("put       %8.1f us  %6.1f us  %6.1f us\n", Least(blind.put), Least(open.put),
              Least(closed.put));
  std::printf("get       %8.1f us  %6.1f us  %6.1f us\n", Least(blind.get), Least(open.get),
              Least(closed.get));
  std::printf("the gate  %8.2f us  %6.2f us  %6.2f us\n", GateMicroseconds(blind),
              GateMicroseconds(open), GateMicroseconds(closed));
}

}  // namespace
}  // namespace carillon

int main() {
  carillon::Measure();
}
