#include "tools/bench/second_load.h"

#include <mutex>

#include "tools/bench/benches.h"

namespace carillon {
namespace {

struct SecondUnderWay {
  Commit commit;
  OperationDone done;
  std::mutex mutex;
  std::uint64_t waiting = 0;  // for chunks
  Status failure;
};

std::string DcOf(const LoadSpec& spec) {
  return fmt::format("p{}", spec.process);
}

}  // namespace

ChunkKey KeyOf(const LoadSpec& spec, Epoch epoch, std::uint64_t number) {
  return {.epoch = epoch,
          .dc = DcOf(spec),
          .cell = "bench",
          .type = "BENCH",
          .subtype = fmt::format("{:x}", spec.run),
          .number = number};
}

SharedBytes ValueOf(const LoadSpec& spec) {
  return SharedBytes(Bytes(RandomBytes(spec.value_bytes, spec.run + spec.process)));
}

Commit SecondOf(const LoadSpec& spec, Epoch epoch, std::uint32_t crc) {
  Commit commit{.bucket = spec.bucket, .epoch = epoch, .dc = DcOf(spec), .chunks = {}, .seal = {}};
  for (std::uint64_t n = 0; n < spec.chunks; ++n) {
    commit.chunks.push_back({.key = KeyOf(spec, epoch, n),
                             .events = 1,
                             .raw_bytes = spec.value_bytes,
                             .value_bytes = static_cast<std::uint32_t>(spec.value_bytes),
                             .value_crc = crc});
  }
  return commit;
}

void WriteSecond(Client* client, const SharedBytes& value, Commit commit, OperationDone done,
                 const std::function<void(const Status&)>& each_put) {
  const std::vector<SharedBytes> values(commit.chunks.size(), value);
  WriteSecond(client, values, std::move(commit), std::move(done), each_put);
}

void WriteSecond(Client* client, const std::vector<SharedBytes>& values, Commit commit,
                 OperationDone done, const std::function<void(const Status&)>& each_put,
                 const std::function<void()>& before_put) {
  auto second = std::make_shared<SecondUnderWay>();
  second->commit = std::move(commit);
  second->done = std::move(done);
  second->waiting = second->commit.chunks.size();
  std::uint64_t bytes = 0;
  for (const SharedBytes& value : values) bytes += value.size();
  const auto chunk_is_put = [client, second, bytes, each_put](const StatusOr<PutReply>& reply) {
    if (each_put) each_put(reply.status());
    {
      const std::lock_guard lock(second->mutex);
      if (!reply.ok() && second->failure.ok()) second->failure = reply.status();
      if (--second->waiting != 0) return;
    }
    if (!second->failure.ok()) return second->done({second->failure});
    client->CommitSecondAsync(second->commit, [second, bytes](const Status& status) {
      second->done({status, bytes});
    });
  };
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (before_put) before_put();
    client->PutChunkAsync(second->commit.bucket, second->commit.chunks[i].key, values[i],
                          chunk_is_put);
  }
}

StatusOr<RangeSize> ReadWholeRange(Client* client, const RangeQuery& query) {
  const auto stream = client->ReadRange(query);
  RangeSize size;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<RangeItem> item, stream->Next());
    if (!item) return size;
    RETURN_IF_ERROR(item->status);
    size.chunks += item->chunk ? 1 : 0;
    size.bytes += item->value.size();
  }
}

}  // namespace carillon
