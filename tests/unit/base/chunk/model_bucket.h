#pragma once

#include <map>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/chunk_writes.h"
#include "base/model/removed_chunk.h"
#include "base/random.h"
#include "base/reason.h"

namespace carillon {

// The rules of puts and commits (docs/design/0012-one-key-one-value.md, 0015-removal.md).
struct ModelBucket {
  ChunkWrites::Result Do(const ChunkWrites::Put& put) {
    const ChunkKey& key = put.chunk.info.key;
    if (removed.contains(key)) return {.status = IsNumberOfRemoved(key)};
    const auto [stored, is_new] = values.emplace(key, put.chunk.value);
    if (stored->second.view() != put.chunk.value.view()) return {.status = AlreadyExists("other")};
    return {.already_stored = !is_new};
  }
  ChunkWrites::Result Do(const ChunkWrites::Get& get) {
    if (removed.contains(get.chunk.key)) return {.status = IsRemoved(get.chunk.key)};
    return {.value = values.at(get.chunk.key)};
  }
  ChunkWrites::Result Do(const ChunkWrites::List& /*list*/) const {
    SecondsAnswer page{.seconds = {{}}};
    for (const auto& [key, info] : committed) {
      if (removed.contains(key)) {
        page.removed_crcs[key] = info.value_crc;
      } else {
        page.seconds[0].chunks.push_back(info);
      }
    }
    page.removed.assign(removed.begin(), removed.end());
    return {.page = page};
  }
  ChunkWrites::Result Do(const Commit& commit) {
    EXPECT_TRUE(Validate(commit).ok());
    for (const ChunkInfo& chunk : commit.chunks) {
      if (removed.contains(chunk.key)) return {.status = CommitNamesRemoved(chunk.key)};
      if (Crc32c(values.at(chunk.key).view()) == chunk.value_crc) continue;
      return {.status = WithReason(FailedPrecondition("differs"), ErrorReason::kChunkDiffers)};
    }
    const std::size_t before = committed.size();
    for (const ChunkInfo& chunk : commit.chunks) committed.emplace(chunk.key, chunk);
    if (commit.seal) ++seals;
    return {.already_stored = committed.size() == before};
  }

  // One round, of which a call may be lost, and so may its response. nullopt: it goes on.
  std::optional<Status> Step(ChunkWrites* writes, Random* random) {
    const std::vector<ChunkWrites::Call> calls = writes->NextRound();
    if (calls.empty()) return OkStatus();
    std::vector<ChunkWrites::Result> results;
    for (const ChunkWrites::Call& call : calls) {
      const ChunkWrites::Result lost{.status = Unavailable("lost")};
      const bool arrives = random == nullptr || !random->OneIn(30);
      results.push_back(arrives ? std::visit([&](const auto& one) { return Do(one); }, call)
                                : lost);
      if (random != nullptr && random->OneIn(30)) results.back() = lost;
    }
    const Status status = writes->Handle(results, random != nullptr && random->OneIn(2)).status();
    return status.ok() ? std::nullopt : std::optional(status);
  }

  StatusOr<ChunkWrites::Outcome> Run(ChunkWrites::Order order) {
    ChunkWrites writes(std::move(order));
    std::optional<Status> end;
    while (!end) end = Step(&writes, nullptr);
    if (!end->ok()) return *end;
    return writes.outcome();
  }

  // The events of all chunks that were ever committed, by key.
  Bytes CommittedLines() const {
    Bytes lines;
    for (const auto& [key, info] : committed) {
      const Bytes own = DecodeChunkValue(values.at(key).view()).value();
      EXPECT_EQ(own.size(), info.raw_bytes);
      EXPECT_EQ(std::ranges::count(own, '\n'), info.events);
      lines += own;
    }
    return lines;
  }

  std::map<ChunkKey, SharedBytes> values;
  std::map<ChunkKey, ChunkInfo> committed;
  std::set<ChunkKey> removed;
  int seals = 0;
};

}  // namespace carillon
