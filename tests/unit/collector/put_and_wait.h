#pragma once

#include <future>
#include <string>
#include <utility>

#include "collector/pipeline/chunk_store.h"

namespace carillon {

inline Status PutAndWait(ChunkStore* store, const std::string& bucket, const ChunkKey& key,
                         Bytes value) {
  std::promise<Status> answer;
  store->PutChunk(bucket, key, SharedBytes(std::move(value)),
                  [&](const Status& status) { answer.set_value(status); });
  return answer.get_future().get();
}

}  // namespace carillon
