#include "server/ingest/node_calls.h"

#include <utility>

namespace carillon {

Input InputOfCall(ChunkWrites::Call call, const std::string& bucket, PutTurns turns,
                  RequestId request) {
  if (auto* put = std::get_if<ChunkWrites::Put>(&call)) {
    const ChunkInfo& info = put->chunk.info;
    const bool is_contested = put->is_rival || info.key.number >> 32 == 0;
    return PutChunkInput{.request = request,
                         .route = {},
                         .bucket = bucket,
                         .key = ToString(info.key),
                         .value = Rope(std::move(put->chunk.value)),
                         .value_crc = info.value_crc,
                         .computed_crc = info.value_crc,
                         .turns = is_contested ? PutTurns::kAlways : turns};
  }
  if (const auto* list = std::get_if<ChunkWrites::List>(&call)) {
    const ChunkKey& key = list->key;
    return ListSecondsInput{
        .request = request,
        .bucket = bucket,
        .range = EpochsFrom(key.epoch.value(), key.epoch.value() + 1),
        .filter = {.dc = key.dc, .cell = key.cell, .type = key.type, .subtype = {}},
        .allow_partial = true,
        .handles_partial = true};
  }
  if (const auto* get = std::get_if<ChunkWrites::Get>(&call)) {
    GetChunksInput input{
        .request = request, .bucket = bucket, .keys = {ToString(get->chunk.key)}, .credit = 1};
    if (get->chunk.value_bytes != 0) input.listed_crcs.push_back(get->chunk.value_crc);
    return input;
  }
  return CommitInput{.request = request, .route = {}, .commit = std::get<Commit>(std::move(call))};
}

ChunkWrites::Result ResultOfAnswer(Answer answer) {
  ChunkWrites::Result result{.status = std::move(answer.status)};
  if (const auto* written = std::get_if<WriteAnswer>(&answer.value)) {
    result.already_stored = written->already_stored;
    result.is_late = written->is_late;
  } else if (auto* page = std::get_if<SecondsAnswer>(&answer.value)) {
    result.page = std::move(*page);
  }
  return result;
}

}  // namespace carillon
