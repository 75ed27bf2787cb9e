#include "server/node/repair/chunk_repairs.h"

#include <iterator>
#include <utility>

#include "server/node/protocol/request_checks.h"

namespace carillon {

void ChunkRepairs::Add(const std::string& bucket, std::vector<Order> orders, Outbox* out) {
  bucket_ = bucket;
  waiting_.insert(waiting_.end(), std::make_move_iterator(orders.begin()),
                  std::make_move_iterator(orders.end()));
  GoOn(out);
}

void ChunkRepairs::GoOn(Outbox* out) {
  while (!waiting_.empty()) {
    const std::size_t bytes = waiting_.front().info.value_bytes;
    if (bytes_ > 0 && bytes_ + bytes > kWindowBytes) return;
    Order order = std::move(waiting_.front());
    waiting_.pop_front();
    bytes_ += bytes;
    Read(std::move(order), out);
  }
}

// Asks the first of those that have it. Nobody is left: the order comes to nothing.
void ChunkRepairs::Read(Order order, Outbox* out) {
  if (order.from.empty() || order.to.empty()) {
    bytes_ -= order.info.value_bytes;
    return;
  }
  const MemberIndex member = order.from.front();
  order.from.erase(order.from.begin());
  const StorePlace place = PlaceOf(*out->scene().state, bucket_, ToString(order.info.key));
  const OperationId operation =
      out->Read(member, bucket_, {.partition = place.partition, .key = order.info.key});
  reads_.emplace(operation, std::move(order));
}

void ChunkRepairs::Handle(ReadDone done, Outbox* out) {
  auto read = reads_.extract(done.operation);
  if (read.empty()) return;
  Order& order = read.mapped();
  const bool is_it = done.status.ok() && done.value_crc == order.info.value_crc &&
                     done.value.size() == order.info.value_bytes;
  if (is_it) {
    Send(order, done.value, out);
  } else {
    Read(std::move(order), out);
  }
  GoOn(out);
}

void ChunkRepairs::Send(const Order& order, const SharedBytes& value, Outbox* out) {
  const ClusterState& state = *out->scene().state;
  const BucketProperties* bucket = state.FindBucket(bucket_);
  std::size_t bytes = value.size();
  if (bucket == nullptr) {
    bytes_ -= bytes;
    return;
  }
  for (const MemberIndex home : order.to) {
    const OperationId operation =
        out->Write(home, ReplicaPut{.place = PlaceOf(state, bucket_, ToString(order.info.key)),
                                    .bucket = bucket_,
                                    .key = order.info.key,
                                    .value = Rope(value),
                                    .value_crc = order.info.value_crc,
                                    .ttl_seconds = order.ttl_seconds.value_or(bucket->ttl_seconds),
                                    .sync = bucket->sync,
                                    .replaces = order.replaces});
    writes_.emplace(operation, Write{.result = {.id = order.id, .home = home, .status = {}},
                                     .bytes = std::exchange(bytes, 0)});
  }
}

void ChunkRepairs::Handle(const WriteDone& done, Outbox* out) {
  auto write = writes_.extract(done.operation);
  if (write.empty()) return;
  bytes_ -= write.mapped().bytes;
  write.mapped().result.status = done.status;
  results_.push_back(std::move(write.mapped().result));
  GoOn(out);
}

}  // namespace carillon
