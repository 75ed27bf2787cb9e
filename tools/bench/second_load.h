#pragma once

#include <cstdint>
#include <vector>

#include "client/client.h"
#include "tools/bench/load_loop.h"
#include "tools/bench/ring_loads.h"

// What the workloads write and read.
namespace carillon {

ChunkKey KeyOf(const LoadSpec& spec, Epoch epoch, std::uint64_t number);
// Bytes that do not compress.
SharedBytes ValueOf(const LoadSpec& spec);
// A second of spec.chunks chunks whose values have the CRC32C `crc`.
Commit SecondOf(const LoadSpec& spec, Epoch epoch, std::uint32_t crc);

// Puts the chunks of `commit`, each with `value`, in parallel, and then commits. `done` says the
// bytes of all. `each_put` is called when a put has ended, on a thread of the client.
void WriteSecond(Client* client, const SharedBytes& value, Commit commit, OperationDone done,
                 const std::function<void(const Status&)>& each_put = {});
// The same with a value for each chunk. `before_put` is called on this thread, and may wait.
void WriteSecond(Client* client, const std::vector<SharedBytes>& values, Commit commit,
                 OperationDone done, const std::function<void(const Status&)>& each_put,
                 const std::function<void()>& before_put = {});

struct RangeSize {
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;
};
// Reads all values of a range. A chunk that cannot be read is an error.
StatusOr<RangeSize> ReadWholeRange(Client* client, const RangeQuery& query);

}  // namespace carillon
