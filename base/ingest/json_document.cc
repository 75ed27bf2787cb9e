#include "base/ingest/json_document.h"

#include <algorithm>
#include <limits>

#include <simdjson.h>

#include "base/check.h"
#include "base/ingest/json_scanner.h"
#include "base/ingest/json_text.h"
#include "base/text/json_escapes.h"

namespace carillon {
namespace {

// A guess that is rarely too small: bytes of text for each node.
constexpr std::size_t kBytesPerNode = 8;
// A document keeps no more memory than this for texts that need less: 4 MiB.
constexpr std::size_t kKeptNodes = std::size_t{256} << 10;

// A shorter text takes at most 512 KiB.
constexpr std::size_t kLargeTextBytes = std::size_t{64} << 10;

// Each value or name but the first follows one of these bytes. Only a sequence of scalars on one
// line has more.
std::size_t MostNodesOf(std::string_view text) {
  const auto may_precede_node = [](char byte) {
    return byte == ',' || byte == ':' || byte == '[' || byte == '{' || byte == '\n';
  };
  return static_cast<std::size_t>(std::ranges::count_if(text, may_precede_node)) + 2;
}

constexpr std::string_view kReplacementEscape = "\\ufffd";  // as long as what it takes the place of

// What a client forgot to say of a text that is no UTF-8.
std::string_view AdviceOn(std::string_view text) {
  if (text.starts_with("\x1F\x8B")) return " but gzip: send Content-Encoding: gzip";
  if (text.starts_with("\x28\xB5\x2F\xFD")) return " but zstd: send Content-Encoding: zstd";
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) return " but UTF-16";
  return "; in PowerShell add -ContentType 'application/json; charset=utf-8'";
}

Status CheckText(std::string_view text) {
  if (text.size() >= std::numeric_limits<std::uint32_t>::max()) {
    return OutOfRange("JSON of {} bytes is too large", text.size());
  }
  if (!simdjson::validate_utf8(text.data(), text.size())) {
    return InvalidArgument("JSON is not UTF-8{}", AdviceOn(text));
  }
  return OkStatus();
}

}  // namespace

// The nodes of the last text stay as room for the scanner. No new node leads to one that is left.
Status JsonDocument::Begin(std::string_view text) {
  const bool asks = room_ && text.size() >= kLargeTextBytes;
  const std::size_t guess =
      std::min((asks ? MostNodesOf(text) : text.size() / kBytesPerNode) + 16, kMaxDocumentNodes);
  if (asks) {
    if (const Status granted = room_(guess * sizeof(Node)); !granted.ok()) return End(granted);
  }
  if (nodes_.capacity() > kKeptNodes && guess < kKeptNodes) nodes_ = std::vector<Node>();
  halves_.clear();
  mended_ = std::vector<char>();
  if (const Status checked = CheckText(text); !checked.ok()) return End(checked);
  text_ = text;
  nodes_.reserve(guess);
  return OkStatus();
}

Status JsonDocument::Parse(std::string_view text) {
  RETURN_IF_ERROR(Begin(text));
  return End(JsonScanner::ScanOne(this));
}

Status JsonDocument::ParseSequence(std::string_view text) {
  RETURN_IF_ERROR(Begin(text));
  return End(JsonScanner::ScanSequence(this));
}

Status JsonDocument::End(const Status& scanned) {
  if (!scanned.ok()) {
    nodes_.clear();
  } else if (!halves_.empty()) {
    mended_.assign(text_.begin(), text_.end());
    for (const std::uint32_t at : halves_)
      kReplacementEscape.copy(&mended_[at], kReplacementEscape.size());
    text_ = {mended_.data(), mended_.size()};
  }
  return scanned;
}

std::size_t JsonValue::height() const {
  return document_ == nullptr ? 0 : document_->nodes_[at_].height;
}

std::string_view JsonValue::Text(std::string* scratch) const {
  switch (type()) {
    case JsonType::kString: {
      const std::string_view quoted = raw();
      const std::string_view inside = quoted.substr(1, quoted.size() - 2);
      if ((document_->nodes_[at_].flags & JsonDocument::kEscaped) == 0) return inside;
      scratch->clear();
      AppendUnescaped(inside, scratch);
      return *scratch;
    }
    case JsonType::kNumber:
    case JsonType::kBool:
      return raw();
    case JsonType::kNone:
    case JsonType::kNull:
    case JsonType::kArray:
    case JsonType::kObject:
      return {};
  }
  return {};
}

std::string JsonValue::Text() const {
  std::string scratch;
  return std::string(Text(&scratch));
}

std::string_view JsonValue::Written() const {
  const std::string_view text = raw();
  if (type() == JsonType::kNumber) return text;
  return type() == JsonType::kString ? text.substr(1, text.size() - 2) : std::string_view();
}

JsonValue JsonValue::operator[](std::string_view name) const {
  JsonValue found;
  for (const JsonMember member : members()) {
    if (member.name.NameIs(name)) found = member.value;
  }
  return found;
}

JsonMembers JsonValue::members() const {
  return JsonMembers(*this);
}

JsonItems JsonValue::items() const {
  return JsonItems(*this);
}

std::size_t JsonValue::size() const {
  std::size_t count = 0;
  for ([[maybe_unused]] const JsonValue item : items()) ++count;
  return count;
}

std::string_view JsonValue::Line(std::string* scratch) const {
  if (document_ == nullptr || (document_->nodes_[at_].flags & JsonDocument::kSpaced) == 0) {
    return raw();
  }
  scratch->clear();
  AppendLine(scratch);
  return *scratch;
}

void JsonValue::AppendLine(std::string* out) const {
  if (document_ == nullptr) return;
  const std::string_view text = raw();
  if ((document_->nodes_[at_].flags & JsonDocument::kSpaced) == 0) {
    out->append(text);
    return;
  }
  const std::size_t begin = out->size();
  std::size_t size = 0;
  out->resize(begin + text.size() + simdjson::SIMDJSON_PADDING);
  CHECK(simdjson::minify(text.data(), text.size(), &(*out)[begin], size) == simdjson::SUCCESS);
  out->resize(begin + size);
}

bool JsonValue::HasAny(std::span<const std::string_view> names) const {
  const auto bit_of = [](std::size_t size) { return std::uint64_t{1} << (size % 64); };
  std::uint64_t sizes = 0;  // of the names with their quotes; they rule out most members
  for (const std::string_view name : names) sizes |= bit_of(name.size() + 2);
  for (const JsonMember member : members()) {
    const JsonDocument::Node& node = document_->nodes_[member.name.at_];
    const bool is_escaped = (node.flags & JsonDocument::kEscaped) != 0;
    if (!is_escaped && (sizes & bit_of(node.end - node.begin)) == 0) continue;
    for (const std::string_view name : names) {
      if (member.name.NameIs(name)) return true;
    }
  }
  return false;
}

void JsonValue::AppendMembers(std::span<const std::string_view> without, std::string* out) const {
  if (!IsObject()) return;
  if ((document_->nodes_[at_].flags & JsonDocument::kSpaced) == 0 && !HasAny(without)) {
    out->append(raw().substr(1, raw().size() - 2));
    return;
  }
  bool first = true;
  for (const JsonMember member : members()) {
    const bool left_out = std::any_of(without.begin(), without.end(), [&](std::string_view name) {
      return member.name.NameIs(name);
    });
    if (left_out) continue;
    if (!first) out->push_back(',');
    first = false;
    out->append(member.name.raw());
    out->push_back(':');
    member.value.AppendLine(out);
  }
}

}  // namespace carillon
