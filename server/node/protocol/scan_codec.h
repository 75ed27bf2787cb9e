#pragma once

#include "server/node/protocol/peer_fields.h"

// The fields of a ScanReply (docs/FORMATS.md, "Node to node"). Pure.
namespace carillon::peer {

// The counts, the size, and the CRC of a chunk.
void PutChunkLine(Bytes* out, const ChunkInfo& info);
void TakeChunkLine(FieldReader* reader, ChunkInfo* info);

void PutScanReply(Bytes* out, const ScanReply& reply);
void TakeScanReply(FieldReader* reader, ScanReply* reply);

}  // namespace carillon::peer
