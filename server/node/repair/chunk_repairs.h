#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/model/chunk_info.h"
#include "server/node/protocol/outbox.h"

namespace carillon {

// Copies chunks to replicas that lack them or have other bytes under their keys. It reads each
// chunk from a node that has it, checks its size and CRC, and writes it to those replicas. At most
// kWindowBytes of values, or one value, are in flight.
//
// Pure. One owner at a time. Memory: O(orders), and the window.
class ChunkRepairs {
 public:
  static constexpr std::size_t kWindowBytes = std::size_t{4} << 20;

  struct Order {
    std::size_t id = 0;  // the caller's
    ChunkInfo info;      // only key, value_bytes, and value_crc are used
    std::vector<MemberIndex> from;
    std::vector<MemberIndex> to;
    bool replaces = false;                          // overwrites other bytes (ChunkWrite::replaces)
    std::optional<std::uint64_t> ttl_seconds = {};  // nullopt: the bucket's
  };
  struct Result {
    std::size_t id = 0;
    MemberIndex home = 0;
    Status status;  // of the write; ALREADY_EXISTS: the replica keeps its other bytes
  };

  // Starts copying the chunks in `orders` to the replicas that need them, in addition to the
  // repairs in progress.
  void Add(const std::string& bucket, std::vector<Order> orders, Outbox* out);
  // These take the result of a read or write. They ignore one that this object did not start.
  void Handle(ReadDone done, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);

  bool done() const { return waiting_.empty() && reads_.empty() && writes_.empty(); }
  // The results of the writes so far. A chunk that could not be read has none.
  std::vector<Result> TakeResults() { return std::exchange(results_, {}); }

 private:
  struct Write {
    Result result;
    std::size_t bytes = 0;  // of the window, freed when the write ends
  };

  void GoOn(Outbox* out);
  void Read(Order order, Outbox* out);
  void Send(const Order& order, const SharedBytes& value, Outbox* out);

  std::string bucket_;
  std::deque<Order> waiting_;
  std::map<OperationId, Order> reads_;
  std::map<OperationId, Write> writes_;
  std::vector<Result> results_;
  std::size_t bytes_ = 0;  // under way
};

}  // namespace carillon
