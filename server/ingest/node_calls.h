#pragma once

#include <string>

#include "base/chunk/chunk_writes.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"

// The calls of a ChunkWrites as requests to the node's core. Pure. Threads: any.
namespace carillon {

// A put, a commit, a list, or a GetChunksInput with one key and its credit. `turns`: of a put whose
// key no other writer is likely to use.
Input InputOfCall(ChunkWrites::Call call, const std::string& bucket, PutTurns turns,
                  RequestId request);

// Of any of them but a get.
ChunkWrites::Result ResultOfAnswer(Answer answer);

}  // namespace carillon
