#include "server/node/protocol/scan_codec.h"

#include <algorithm>
#include <chrono>
#include <limits>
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
}

HeardSealLine TakeSealLine(FieldReader* reader) {
  return {.dc = reader->Name(),
          .seal = {.writer = reader->Number(), .epoch = reader->TakeEpoch()},
          .heard_at = reader->Number()};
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
  return out;
}

void TakeGaps(FieldReader* field, ScanGaps* gaps) {
  gaps->hints_unknown = field->Flag();
  gaps->given_away = field->List(kMaxPeerLines, [field] {
    return ScanGaps::GivenAway{.partition = field->Partition(),
                               .ago = std::chrono::milliseconds(field->Number32())};
  });
  gaps->lost = field->List(kMaxPeerLines, [field] { return field->Partition(); });
}

Bytes EncodeWriterNews(const WriterNews& news, const LogPosition& position) {
  Bytes out;
  PutVarint(&out, position.boot);
  PutVarint(&out, position.sequence);
  PutVarint(&out, news.generation.value());
  PutVarint(&out, news.seals.size());
  for (const HeardSealLine& line : news.seals) {
    PutSealLine(&out, line);
    PutString(&out, line.seal.name);
    PutVarint(&out, line.seal.process);
    PutVarint(&out, line.seal.stamp);
    PutVarint(&out, line.shared_at);
  }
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
  news->seals = field->List(kMaxPeerLines, [field] {
    HeardSealLine line = TakeSealLine(field);
    line.seal.name = field->NameOrNothing();
    line.seal.process = static_cast<std::uint32_t>(field->Number());
    line.seal.stamp = field->Number();
    line.shared_at = field->Number();
    return line;
  });
  news->listened = field->List(kMaxPeerLines, [field] {
    return EpochRange{.first = field->TakeEpoch(), .limit = field->TakeEpoch()};
  });
  const auto complete = field->List(kMaxPeerLines, [field] {
    return std::pair{field->Name(), field->TakeEpoch()};  // braces keep the order
  });
  news->complete = {complete.begin(), complete.end()};
}

// --- For nodes of 0.9.0; goes with the release after 0.10.0. They refuse optional fields, and take
// gaps as complete seconds without chunks, and other facts as the seals of two writers that leave.

constexpr std::string_view kHintsUnknown = "hints-unknown";
constexpr std::string_view kGivenAway = "given-away";
constexpr std::string_view kLost = "lost";
constexpr std::uint64_t kSaysComplete = std::numeric_limits<std::uint64_t>::max();
constexpr std::uint64_t kSaysListened = kSaysComplete - 1;

std::vector<Second> OldFormOf(const ScanGaps& gaps) {
  std::vector<Second> seconds;
  const auto add = [&seconds](std::string_view kind, std::uint64_t number) {
    seconds.push_back({.epoch = Epoch(number), .dc = std::string(kind), .complete = true});
  };
  if (gaps.hints_unknown) add(kHintsUnknown, 0);
  for (const ScanGaps::GivenAway& one : gaps.given_away) {
    add(kGivenAway, MillisecondsOf(one.ago) << kMaxPartitionBits | one.partition.value());
  }
  for (const PartitionId partition : gaps.lost) add(kLost, partition.value());
  return seconds;
}

bool TakeOldForm(const Second& second, ScanGaps* gaps) {
  if (!second.complete || !second.chunks.empty()) return false;
  const std::uint64_t number = second.epoch.value();
  const PartitionId partition(
      static_cast<std::uint16_t>(number & ((std::uint64_t{1} << kMaxPartitionBits) - 1)));
  if (second.dc == kHintsUnknown) {
    gaps->hints_unknown = true;
  } else if (second.dc == kGivenAway) {
    gaps->given_away.push_back({partition, std::chrono::milliseconds(number >> kMaxPartitionBits)});
  } else if (second.dc == kLost) {
    gaps->lost.push_back(partition);
  }
  return true;
}

std::vector<HeardSealLine> OldFormOf(const WriterNews& news) {
  std::vector<HeardSealLine> lines;
  lines.reserve(news.listened.size() + news.seals.size() + news.complete.size());
  for (const EpochRange& range : news.listened) {
    lines.push_back({"1", {.writer = kSaysListened, .epoch = range.first}, range.limit.value()});
  }
  lines.append_range(news.seals);
  for (const auto& [dc, epoch] : news.complete) {
    lines.push_back({dc, {.writer = kSaysComplete, .epoch = epoch}});
  }
  return lines;
}

void TakeOldForm(HeardSealLine line, WriterNews* news) {
  if (line.seal.writer == kSaysComplete) {
    news->complete[line.dc] = line.seal.epoch;
  } else if (line.seal.writer == kSaysListened) {
    news->listened.push_back({.first = line.seal.epoch, .limit = Epoch(line.heard_at)});
  } else {
    news->seals.push_back(std::move(line));
  }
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
  UnpackSize(reader->Number(2 * kCheckedBit - 1), info);
  info->value_crc = reader->Fixed<std::uint32_t>();
}

void PutScanReply(Bytes* out, const ScanReply& reply) {
  const std::optional<LogPosition>& position = reply.writers.position;
  const std::vector<Second> gaps = position ? std::vector<Second>() : OldFormOf(reply.gaps);
  PutVarint(out, reply.seconds.size() + gaps.size());
  for (const auto* seconds : {&reply.seconds, &gaps}) {
    for (const Second& second : *seconds) PutSecond(out, second);
  }
  PutFlag(out, reply.next_from.has_value());
  if (reply.next_from) PutVarint(out, reply.next_from->value());
  const auto lines = position ? std::vector<HeardSealLine>() : OldFormOf(reply.writers);
  PutVarint(out, lines.size());
  for (const HeardSealLine& line : lines) PutSealLine(out, line);
  if (!position) return;
  if (reply.gaps != ScanGaps()) PutOptional(out, kGapsTag, EncodeGaps(reply.gaps));
  PutOptional(out, kWritersTag, EncodeWriterNews(reply.writers, *position));
}

void TakeScanReply(FieldReader* reader, ScanReply* reply) {
  std::size_t lines_left = kMaxPeerLines;
  reply->seconds = reader->List(kMaxPeerLines, [&] { return TakeSecond(reader, &lines_left); });
  std::erase_if(reply->seconds, [&](const Second& one) { return TakeOldForm(one, &reply->gaps); });
  if (reader->Flag()) reply->next_from = Epoch(reader->Number(kMaxEpoch + 1));
  for (HeardSealLine& line : reader->List(kMaxPeerLines, [&] { return TakeSealLine(reader); })) {
    TakeOldForm(std::move(line), &reply->writers);
  }
  reader->Optionals([reply](std::uint64_t tag, FieldReader* field) {
    if (tag == kGapsTag) TakeGaps(field, &reply->gaps);
    if (tag == kWritersTag) TakeWriterNews(field, &reply->writers);
  });
}

}  // namespace carillon::peer
