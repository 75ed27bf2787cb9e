#include "query/column_maker.h"

#include <algorithm>
#include <array>
#include <deque>

#include "base/checksum.h"
#include "base/event_time.h"
#include "base/hash.h"
#include "query/block_filters.h"
#include "query/field_column.h"
#include "query/json_scanner.h"
#include "query/scan.h"

namespace carillon::sql {
namespace {

constexpr std::size_t kMostFields = 2000;  // of a block, objects included
constexpr int kMaxDepth = 32;
constexpr std::size_t kCostShare = 4;     // of what the chunks take: one part in so many
constexpr std::size_t kRecordBytes = 48;  // of a chunk on disk, beside its key and value
constexpr std::size_t kChunkBytes = 16;   // of a chunk in the directory
constexpr std::size_t kWordBytes = 1;     // of a word in the filters

// A member of objects at one place. It is a field, unless only objects and lists stand there.
struct Member {
  std::string name;
  std::string written;                       // as it stands in events, with quotes and colon
  std::size_t told = std::size(kTimeNames);  // place in kTimeNames, if it tells the time
  std::vector<std::string> path;
  std::vector<std::size_t> inside;  // members of the objects that stand there
  std::size_t next = 0;             // of `inside`: events of one writer name them in one order
  std::uint64_t met_in = 0;         // the last event that has it
  bool is_met = false;              // in this block
  bool has_objects = false;
  bool has_lists = false;
  FieldColumn column;
};

struct Kept {
  std::size_t member = 0;
  FieldColumn::Encoded column;
};

}  // namespace

struct ColumnMaker::State {
  std::deque<Member> members{1};  // the first is the event itself
  std::uint64_t event = 0;        // counts all that were begun
  std::size_t rows = 0;
  std::uint64_t stored_bytes = 0;
  std::vector<ColumnBlock::Chunk> chunks;
  std::vector<Value> times;
  Scratch scratch;
  std::array<std::string_view, std::size(kTimeNames)> told;  // tokens of this event
  std::array<std::string, std::size(kTimeNames)> last_told;
  std::int64_t last_second = -1;
  std::int64_t last_time = 0;

  Member* TakeName(JsonScanner* json, Member* outer);
  bool ReadObject(JsonScanner* json, Member* object, int depth);
  bool ReadEvent(std::string_view line, std::size_t readable, std::int64_t second);
  std::int64_t Time(std::int64_t second);
  FilePart PutPart(std::uint64_t offset, ByteSpan bytes, Bytes* file) const;
  std::vector<Kept> Choose(std::size_t* room) const;
  Bytes MakeFilters(const std::vector<Kept>& kept, std::size_t room) const;
  void Clear();
};

ColumnMaker::ColumnMaker() : state_(std::make_unique<State>()) {}
ColumnMaker::~ColumnMaker() = default;
ColumnMaker& ColumnMaker::operator=(ColumnMaker&&) noexcept = default;

// The member whose name comes next. nullptr: none does, or there are too many.
Member* ColumnMaker::State::TakeName(JsonScanner* json, Member* outer) {
  std::vector<std::size_t>& inside = outer->inside;
  if (outer->next < inside.size()) {
    Member* const expected = &members[inside[outer->next]];
    if (json->Take(expected->written)) {
      ++outer->next;
      return expected;
    }
  }
  std::string_view name;
  bool has_escapes = false;
  if (!json->TakeString(&name, &has_escapes) || !json->Take(':')) return nullptr;
  const std::string written = fmt::format("\"{}\":", name);
  if (has_escapes) {
    std::string* const plain = scratch.New();
    AppendUnescaped(name, plain);
    name = *plain;
  }
  for (std::size_t i = 0; i < inside.size(); ++i) {
    const std::size_t at = (outer->next + i) % inside.size();
    if (members[inside[at]].name != name) continue;
    outer->next = at + 1;
    return &members[inside[at]];
  }
  if (members.size() > kMostFields) return nullptr;
  inside.push_back(members.size());
  outer->next = inside.size();
  Member& member = members.emplace_back();
  member.name = name;
  member.written = written;
  member.path = outer->path;
  member.path.emplace_back(name);
  if (member.path.size() == 1) {
    const auto* const told = std::find(std::begin(kTimeNames), std::end(kTimeNames), name);
    member.told = static_cast<std::size_t>(told - std::begin(kTimeNames));
  }
  return &member;
}

bool ColumnMaker::State::ReadObject(JsonScanner* json, Member* object, int depth) {
  if (!json->Take('{') || depth > kMaxDepth) return false;
  if (json->Take('}')) return true;
  object->next = 0;
  do {
    if (json->Peek() != '"') return false;
    Member* const member = TakeName(json, object);
    if (member == nullptr || member->met_in == event) return false;
    member->met_in = event;
    member->is_met = true;
    const char first = json->Peek();
    const char* const begin = json->at();
    if (first == '{') {
      member->has_objects = true;
      if (!ReadObject(json, member, depth + 1)) return false;
      continue;
    }
    if (!json->Skip()) return false;
    if (first == '[') {
      member->has_lists = true;
      continue;
    }
    const std::string_view token(begin, static_cast<std::size_t>(json->at() - begin));
    if (!member->column.Add(rows, token)) return false;
    if (member->told < told.size()) told[member->told] = token;
  } while (json->Take(','));
  return json->Take('}');
}

// Many events in a row tell the same.
std::int64_t ColumnMaker::State::Time(std::int64_t second) {
  if (second == last_second && std::equal(told.begin(), told.end(), last_told.begin())) {
    return last_time;
  }
  std::array<Value, std::size(kTimeNames)> values;
  for (std::size_t i = 0; i < told.size(); ++i) {
    last_told[i] = told[i];
    JsonScanner json(told[i], told[i].size());
    if (!told[i].empty()) (void)TakeScalar(&json, &scratch, &values[i]);  // it was read before
  }
  last_second = second;
  last_time = TimeOfEvent(values, second) - second;
  return last_time;
}

bool ColumnMaker::State::ReadEvent(std::string_view line, std::size_t readable,
                                   std::int64_t second) {
  ++event;
  scratch.Clear();
  told = {};
  JsonScanner json(line, readable);
  if (!ReadObject(&json, &members.front(), 0) || json.Peek() != '\0') return false;
  times.push_back(Value::Integer(Time(second)));
  ++rows;
  return true;
}

bool ColumnMaker::Add(const ChunkInfo& chunk, ByteSpan ndjson) {
  if (ndjson.size() > kMaxRawBytes) return false;
  const std::size_t before = state_->rows;
  const auto second = static_cast<std::int64_t>(chunk.key.epoch.value()) * kSecondUs;
  while (!ndjson.empty()) {
    const std::string_view line = ndjson.substr(0, ndjson.find('\n'));
    if (!line.empty() && !state_->ReadEvent(line, ndjson.size(), second)) {
      for (Member& member : state_->members) member.column.CutTo(before);
      state_->times.resize(before);
      state_->rows = before;
      return false;
    }
    ndjson.remove_prefix(std::min(ndjson.size(), line.size() + 1));
  }
  const std::string key = ToString(chunk.key);
  state_->chunks.push_back({.key_hash = Hash64(key),
                            .value_crc = chunk.value_crc,
                            .events = static_cast<std::uint32_t>(state_->rows - before)});
  state_->stored_bytes += kRecordBytes + key.size() + chunk.value_bytes;
  return true;
}

bool ColumnMaker::IsFull() const {
  return state_->rows >= kBlockEvents || state_->chunks.size() >= kBlockEvents;
}
bool ColumnMaker::empty() const {
  return state_->chunks.empty();
}

FilePart ColumnMaker::State::PutPart(std::uint64_t offset, ByteSpan bytes, Bytes* file) const {
  const FilePart part{.offset = offset + file->size(), .size = bytes.size(), .crc = Crc32c(bytes)};
  file->append(bytes);
  return part;
}

// The smallest, as many as there is room for beside the words of the others. `room`: what is left
// for these.
std::vector<Kept> ColumnMaker::State::Choose(std::size_t* room) const {
  std::vector<Kept> all;
  std::size_t others = 0;  // fields that are not kept
  for (std::size_t i = 1; i < members.size(); ++i) {
    const Member& member = members[i];
    if (!member.is_met || member.has_objects || member.has_lists) continue;
    ++others;
    if (auto column = member.column.Encode(rows)) all.push_back({i, *std::move(column)});
  }
  std::sort(all.begin(), all.end(), [](const Kept& a, const Kept& b) {
    return a.column.bytes.size() < b.column.bytes.size();
  });
  const std::size_t limit = stored_bytes / kCostShare;
  *room = limit - std::min(limit, chunks.size() * kChunkBytes);
  const std::size_t words = rows * kWordBytes;  // of a field, at most
  std::size_t kept = 0;
  for (; kept < all.size(); ++kept) {
    const std::size_t bytes = all[kept].column.bytes.size();
    if (bytes > *room) break;
    // Without room for the filters, columns alone are better than nothing.
    const bool had_room = others * words <= *room;
    if (had_room && bytes + (others - 1) * words > *room) break;
    *room -= bytes;
    --others;
  }
  all.resize(kept);
  return all;
}

Bytes ColumnMaker::State::MakeFilters(const std::vector<Kept>& kept, std::size_t room) const {
  std::vector<bool> is_kept(members.size());
  for (const Kept& one : kept) is_kept[one.member] = true;
  std::vector<std::vector<std::uint64_t>> words;
  std::size_t chunk = 0;
  std::size_t row = 0;
  for (const std::size_t end : RunsOf(chunks)) {
    const std::size_t first = row;
    for (; chunk < end; ++chunk) row += chunks[chunk].events;
    std::vector<std::uint64_t>& run = words.emplace_back();
    for (std::size_t i = 1; i < members.size(); ++i) {
      if (!is_kept[i] && members[i].is_met) members[i].column.AppendWords(first, row, &run);
    }
    std::sort(run.begin(), run.end());
    run.erase(std::unique(run.begin(), run.end()), run.end());
  }
  return EncodeFilters(words, room);
}

void ColumnMaker::State::Clear() {
  rows = 0;
  stored_bytes = 0;
  chunks.clear();
  times.clear();
  if (members.size() > kMostFields / 2) {
    members.clear();
    members.emplace_back();
  }
  for (Member& member : members) {
    member.is_met = member.has_objects = member.has_lists = false;
    member.column = FieldColumn();
  }
}

ColumnBlock ColumnMaker::Finish(std::uint64_t offset, Bytes* file) {
  ColumnBlock block;
  const std::uint64_t begin = offset - file->size();
  block.times = state_->PutPart(begin, *ColumnValues::EncodeNumbers(state_->times), file);
  std::size_t room = 0;
  const std::vector<Kept> kept = state_->Choose(&room);
  std::vector<const FieldColumn::Encoded*> columns(state_->members.size());
  for (const Kept& one : kept) columns[one.member] = &one.column;
  for (std::size_t i = 1; i < state_->members.size(); ++i) {
    const Member& member = state_->members[i];
    if (!member.is_met) continue;
    ColumnBlock::Field& field = block.fields.emplace_back();
    field.path = member.path;
    field.has_objects = member.has_objects;
    field.has_lists = member.has_lists;
    if (columns[i] == nullptr) continue;
    field.form = columns[i]->form;
    field.part = state_->PutPart(begin, columns[i]->bytes, file);
  }
  block.filters = state_->PutPart(begin, state_->MakeFilters(kept, room), file);
  block.chunks = std::move(state_->chunks);
  state_->Clear();
  return block;
}

}  // namespace carillon::sql
