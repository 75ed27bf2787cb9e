#include "server/node/protocol/scan_codec.h"

#include <chrono>
#include <utility>

#include "server/node/protocol/peer_codec.h"

namespace carillon::peer {
namespace {

constexpr std::uint64_t kGapsTag = 1;
constexpr std::uint64_t kWritersTag = 2;

std::uint64_t MillisecondsOf(Duration time) {
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
}

void PutSecond(Bytes* out, const Second& second) {
  PutVarint(out, second.epoch.value());
  PutString(out, second.dc);
  PutFlag(out, second.complete);
  PutVarint(out, second.chunks.size());
  for (const ChunkInfo& info : second.chunks) {
    PutString(out, info.key.cell);
    PutString(out, info.key.type);
    PutString(out, info.key.subtype);
    PutVarint(out, info.key.number);
    PutChunkLine(out, info);
  }
}

Second TakeSecond(FieldReader* reader, std::size_t* lines_left) {
  Second second;
  second.epoch = reader->TakeEpoch();
  second.dc = reader->Name();
  second.complete = reader->Flag();
  second.chunks = reader->List(*lines_left, [reader, &second] {
    ChunkInfo info;
    info.key.epoch = second.epoch;
    info.key.dc = second.dc;
    info.key.cell = reader->Span(kMaxNameBytes);
    info.key.type = reader->Span(kMaxNameBytes);
    info.key.subtype = reader->Span(kMaxNameBytes);
    if (reader->ok() && !Validate(info.key).ok()) {
      reader->Refuse("a manifest has an invalid chunk key");
    }
    info.key.number = reader->Number(kRemovalBit | kMaxChunkNumber);
    TakeChunkLine(reader, &info);
    return info;
  });
  *lines_left -= second.chunks.size();
  return second;
}

void PutSealLine(Bytes* out, const HeardSealLine& line) {
  PutString(out, line.dc);
  PutVarint(out, line.seal.writer);
  PutVarint(out, line.seal.epoch.value());
  PutVarint(out, line.heard_at);
  PutString(out, line.seal.name);
  PutVarint(out, line.seal.process);
  PutVarint(out, line.seal.stamp);
  PutVarint(out, line.shared_at);
}

HeardSealLine TakeSealLine(FieldReader* reader) {
  HeardSealLine line{.dc = reader->Name(),
                     .seal = {.writer = reader->Number(), .epoch = reader->TakeEpoch()},
                     .heard_at = reader->Number()};
  line.seal.name = reader->NameOrNothing();
  line.seal.process = static_cast<std::uint32_t>(reader->Number());
  line.seal.stamp = reader->Number();
  line.shared_at = reader->Number();
  return line;
}

Bytes EncodeGaps(const ScanGaps& gaps) {
  Bytes out;
  PutFlag(&out, gaps.hints_unknown);
  PutVarint(&out, gaps.given_away.size());
  for (const ScanGaps::GivenAway& one : gaps.given_away) {
    PutPartition(&out, one.partition);
    PutVarint(&out, MillisecondsOf(one.ago));
  }
  PutVarint(&out, gaps.lost.size());
  for (const PartitionId partition : gaps.lost) PutPartition(&out, partition);
  if (gaps.is_catching_up) PutFlag(&out, true);
  return out;
}

void TakeGaps(FieldReader* field, ScanGaps* gaps) {
  gaps->hints_unknown = field->Flag();
  gaps->given_away = field->List(kMaxPeerLines, [field] {
    return ScanGaps::GivenAway{.partition = field->Partition(),
                               .ago = std::chrono::milliseconds(field->Number32())};
  });
  gaps->lost = field->List(kMaxPeerLines, [field] { return field->Partition(); });
  gaps->is_catching_up = !field->AtEnd() && field->Flag();
}

Bytes EncodeWriterNews(const WriterNews& news) {
  Bytes out;
  PutVarint(&out, news.position.boot);
  PutVarint(&out, news.position.sequence);
  PutVarint(&out, news.generation.value());
  PutVarint(&out, news.seals.size());
  for (const HeardSealLine& line : news.seals) PutSealLine(&out, line);
  PutVarint(&out, news.listened.size());
  for (const EpochRange& range : news.listened) {
    PutVarint(&out, range.first.value());
    PutVarint(&out, range.limit.value());
  }
  PutVarint(&out, news.complete.size());
  for (const auto& [dc, epoch] : news.complete) {
    PutString(&out, dc);
    PutVarint(&out, epoch.value());
  }
  return out;
}

void TakeWriterNews(FieldReader* field, WriterNews* news) {
  news->position = LogPosition{.boot = field->Number(), .sequence = field->Number()};
  news->generation = StateVersion(field->Number());
  news->seals = field->List(kMaxPeerLines, [field] { return TakeSealLine(field); });
  news->listened = field->List(kMaxPeerLines, [field] {
    return EpochRange{.first = field->TakeEpoch(), .limit = field->TakeEpoch()};
  });
  const auto complete = field->List(kMaxPeerLines, [field] {
    return std::pair{field->Name(), field->TakeEpoch()};  // braces keep the order
  });
  news->complete = {complete.begin(), complete.end()};
}

}  // namespace

void PutChunkLine(Bytes* out, const ChunkInfo& info) {
  PutVarint(out, info.events);
  PutVarint(out, info.raw_bytes);
  PutVarint(out, PackSize(info));
  PutFixed(out, info.value_crc);
}

void TakeChunkLine(FieldReader* reader, ChunkInfo* info) {
  info->events = reader->Number();
  info->raw_bytes = reader->Number();
  UnpackSize(reader->Number(), info);
  info->value_crc = reader->Fixed<std::uint32_t>();
}

void PutScanReply(Bytes* out, const ScanReply& reply) {
  PutVarint(out, reply.seconds.size());
  for (const Second& second : reply.seconds) PutSecond(out, second);
  PutFlag(out, reply.next_from.has_value());
  if (reply.next_from) PutVarint(out, reply.next_from->value());
  PutVarint(out, 0);  // reserved
  if (reply.gaps != ScanGaps()) PutOptional(out, kGapsTag, EncodeGaps(reply.gaps));
  PutOptional(out, kWritersTag, EncodeWriterNews(reply.writers));
}

void TakeScanReply(FieldReader* reader, ScanReply* reply) {
  std::size_t lines_left = kMaxPeerLines;
  reply->seconds = reader->List(kMaxPeerLines, [&] { return TakeSecond(reader, &lines_left); });
  if (reader->Flag()) reply->next_from = Epoch(reader->Number(kMaxEpoch + 1));
  reader->Number(0);  // reserved
  reader->Optionals([reply](std::uint64_t tag, FieldReader* field) {
    if (tag == kGapsTag) TakeGaps(field, &reply->gaps);
    if (tag == kWritersTag) TakeWriterNews(field, &reply->writers);
  });
}

}  // namespace carillon::peer
