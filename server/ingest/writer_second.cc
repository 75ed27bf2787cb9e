#include "server/ingest/writer_second.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/hash.h"
#include "base/ingest/body_events.h"
#include "base/ingest/native_event.h"
#include "base/model/event_name.h"
#include "base/model/event_origin.h"

// Nodes of all versions must make the same numbers: see docs/FORMATS.md, "A writer's chunks".
namespace carillon {
namespace {

constexpr int kPlaceShift = 31;

// Numbers the chunks of one request.
struct WriterKeys {
  std::uint64_t request = 0;  // a hash of the events, the writer, the part, and the generation
  std::uint32_t part = 0;
  std::uint32_t max_chunk_bytes = 0;

  // Places keep the parts, and the chunks of each, in order. The first part has the most bits of
  // the hash, because many writers may share a cell.
  std::uint64_t FirstPlace() const {
    if (part == 0) return PlaceInNumber(request >> 34);
    return (std::uint64_t{1} << 31) | (std::uint64_t{part} << 23) | (request >> 53 << 12);
  }

  // `rest_bytes`: of the type's lines from this chunk on; 0 for its first chunk.
  std::uint64_t Number(std::uint64_t place, std::size_t rest_bytes) const {
    const std::uint64_t hash = Hash64(fmt::format("{}:{}", request, rest_bytes));
    return (place << kPlaceShift) | (hash >> (64 - kPlaceShift));
  }

  std::vector<ChunkToWrite> Cut(ChunkKey key, std::uint64_t place, ByteSpan lines) const {
    std::vector<ChunkToWrite> chunks;
    for (EncodedChunk& piece : EncodeLines(lines, max_chunk_bytes)) {
      key.number = Number(place, place == FirstPlace() ? 0 : lines.size());
      ++place;
      piece.value.shrink_to_fit();
      chunks.push_back(MakeCheckedChunk(key, SharedBytes(std::move(piece.value)), piece.events,
                                        lines.substr(0, piece.raw_bytes)));
      lines.remove_prefix(piece.raw_bytes);
    }
    return chunks;
  }
};

Status TooManyChunks() {
  return OutOfRange(
      "the events need more than {} chunks, at least one for each type and subtype: send them in "
      "parts",
      kMaxChunksPerCommit);
}

// Sorts the events of a body by type and subtype.
class WriterLines {
 public:
  // The events of one type. They are copied only if they are not consecutive lines of the body.
  class Run {
   public:
    void Add(std::string_view line, ByteSpan body) {
      const char* const body_end = body.data() + body.size();
      const char* const line_end = line.data() + line.size();
      const bool is_line_of_body = !std::less()(line.data(), body.data()) &&
                                   std::less()(line_end, body_end) && *line_end == '\n';
      if (events_++ == 0 && is_line_of_body) in_body_ = line.substr(0, 0);
      if (is_line_of_body && line.data() == in_body_.data() + in_body_.size()) {
        in_body_ = ByteSpan(in_body_.data(), in_body_.size() + line.size() + 1);
        return;
      }
      copy_.append(std::exchange(in_body_, {})).append(line).push_back('\n');
    }

    ByteSpan lines() const { return copy_.empty() ? in_body_ : copy_; }
    std::uint64_t events() const { return events_; }

   private:
    ByteSpan in_body_;
    Bytes copy_;
    std::uint64_t events_ = 0;
  };
  using Name = std::pair<std::string, std::string>;  // type and subtype

  WriterLines(ByteSpan body, const WriterRules* rules) : body_(body), rules_(rules) {}

  Status Add(std::size_t line, const StatusOr<JsonValue>& value) {
    const Status filed = value.ok() ? File(*value) : value.status();
    if (filed.ok()) {
      ++counts_.accepted;
    } else {
      counts_.Reject(line, filed);
    }
    return runs_.size() > kMaxChunksPerCommit ? TooManyChunks() : OkStatus();
  }

  const std::map<Name, Run>& runs() const { return runs_; }
  std::uint64_t hash() const { return hash_; }
  PostCounts TakeCounts() { return std::move(counts_); }

 private:
  void SetName(JsonValue value, const std::string& otherwise, std::string* name) {
    name->clear();
    AppendName(value.Text(&scratch_), name);
    if (name->empty()) *name = otherwise;
  }

  Status File(JsonValue event) {
    constexpr std::uint64_t kOdd = 0x9e3779b97f4a7c15;
    const NativeFields fields = NativeFieldsOf(event);
    RETURN_IF_ERROR(CheckEventShape(event, fields));
    SetName(fields.type, rules_->target.type, &name_.first);
    SetName(fields.subtype, rules_->target.subtype, &name_.second);
    const std::string_view line = event.Line(&scratch_);
    hash_ = (hash_ * kOdd) + Hash64(line);  // whatever the bucket's limit is
    RETURN_IF_ERROR(CheckEvent(line, rules_->max_chunk_bytes));
    if (last_ == nullptr || last_->first != name_) last_ = &*runs_.try_emplace(name_).first;
    last_->second.Add(line, body_);
    return OkStatus();
  }

  const ByteSpan body_;
  const WriterRules* const rules_;
  PostCounts counts_;
  std::map<Name, Run> runs_;
  std::pair<const Name, Run>* last_ = nullptr;  // of the last event
  std::uint64_t hash_ = 0;
  Name name_;
  std::string scratch_;
};

}  // namespace

Seal WriterSecond::seal() const {
  const std::uint64_t sealed = epoch.value() - std::min<std::uint64_t>(epoch.value(), has_more);
  return SealOf(writer, std::max(Epoch(sealed), Seal::kNothing));
}

Status Validate(const WriterSecond& second, const PostTarget& target) {
  RETURN_IF_ERROR(CheckName("writer", second.writer));
  if (second.epoch.value() > kMaxEpoch) {
    return InvalidArgument("epoch {} is above {}: want seconds, not milliseconds", second.epoch,
                           kMaxEpoch);
  }
  if (second.part > kMaxWriterPart) {
    return InvalidArgument("part {} is above {}", second.part, kMaxWriterPart);
  }
  RETURN_IF_ERROR(CheckName("dc", target.dc));
  RETURN_IF_ERROR(CheckName("cell", target.cell));
  return CheckName("type", target.type);
}

StatusOr<WriterChunks> CutWriterSecond(ByteSpan body, SharedBytes frame, const WriterRules& rules) {
  WriterLines lines(body, &rules);
  RETURN_IF_ERROR(ForEachLogValue(body, std::bind_front(&WriterLines::Add, &lines), rules.room));
  const WriterSecond& second = rules.second;
  const WriterKeys keys{.request = Hash64(fmt::format("{}:{}:{}:{}", second.writer, second.part,
                                                      rules.generation.value(), lines.hash())),
                        .part = second.part,
                        .max_chunk_bytes = rules.max_chunk_bytes};
  WriterChunks cut{.counts = lines.TakeCounts(),
                   .chunks = {},
                   .recut = [keys](const ChunkKey& before, ByteSpan rest) {
                     return keys.Cut(before, PlaceOfNumber(before.number) + 1, rest);
                   }};
  for (const auto& [name, run] : lines.runs()) {
    const ChunkKey key{.epoch = second.epoch,
                       .dc = rules.target.dc,
                       .cell = rules.target.cell,
                       .type = name.first,
                       .subtype = name.second,
                       .number = keys.Number(keys.FirstPlace(), 0)};
    const bool is_body = run.lines().data() == body.data() && run.lines().size() == body.size();
    if (!frame.view().empty() && frame.size() <= rules.max_chunk_bytes && is_body) {
      cut.chunks.push_back(MakeCheckedChunk(key, frame, run.events(), body));
    } else {
      cut.chunks.append_range(keys.Cut(key, keys.FirstPlace(), run.lines()));
    }
    if (cut.chunks.size() > kMaxChunksPerCommit) return TooManyChunks();
  }
  return cut;
}

}  // namespace carillon
