#include "base/ingest/json_scanner.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/byte_vector.h"
#include "base/ingest/json_text.h"
#include "base/text/ascii.h"

namespace carillon {
namespace {

// It ends a run of plain characters.
bool IsSpecial(char c) {
  return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
}

// The place of the first special character at or behind `at`; text.size(): none.
std::size_t SkipPlain(std::string_view text, std::size_t at) {
  for (; at + sizeof(ByteVector) <= text.size(); at += sizeof(ByteVector)) {
    const ByteVector bytes = LoadBytes(text.data() + at);
    const unsigned special = MatchBits((bytes == '"') | (bytes == '\\') | ((bytes & ~0x1f) == 0));
    if (special != 0) return at + static_cast<std::size_t>(std::countr_zero(special));
  }
  while (at < text.size() && !IsSpecial(text[at])) ++at;
  return at;
}

[[gnu::cold, gnu::noinline]] Status WrongAt(std::size_t at, std::size_t size,
                                            std::string_view what) {
  if (at >= size) return InvalidArgument("JSON ends too early, at byte {}", size);
  return InvalidArgument("JSON: {} at byte {}", what, at);
}

[[gnu::cold, gnu::noinline]] Status TooDeepAt(std::size_t at) {
  return InvalidArgument("JSON is nested deeper than {} levels at byte {}", kMaxDocumentDepth, at);
}

[[gnu::cold, gnu::noinline]] Status TooManyNodes() {
  return OutOfRange("JSON has more than {} values and names", kMaxDocumentNodes);
}

}  // namespace

// The two entries flatten all steps, and no call gets the scanner's address, so that it stays in
// registers. The steps are declared inline, or -fPIC would keep each a call.
inline JsonScanner::JsonScanner(JsonDocument* document)
    : text_(document->text_), nodes_(document->nodes_), halves_(document->halves_) {
  if (text_.starts_with("\xef\xbb\xbf")) at_ = 3;
}

inline Status JsonScanner::Wrong(std::string_view what) const {
  return WrongAt(at_, text_.size(), what);
}

// At the end of the text it is a character that no rule takes.
inline char JsonScanner::Peek() const {
  return at_ < text_.size() ? text_[at_] : '\0';
}

inline void JsonScanner::SkipSpace() {
  const auto is_space = [](char c) {
    return c == ' ' || (c < ' ' && (c == '\n' || c == '\r' || c == '\t'));
  };
  if (!is_space(Peek())) return;
  for (++at_; is_space(Peek());) ++at_;
  if (open_ != kNoParent) nodes_[open_].flags |= JsonDocument::kSpaced;
}

[[gnu::flatten]] Status JsonScanner::ScanOne(JsonDocument* document) {
  JsonScanner scanner(document);
  scanner.SkipSpace();
  RETURN_IF_ERROR(scanner.Scan());
  scanner.SkipSpace();
  if (scanner.at_ != scanner.text_.size()) return scanner.Wrong("unexpected data after the value");
  return OkStatus();
}

// The sequence is an array without brackets: the root is opened and closed by hand.
[[gnu::flatten]] Status JsonScanner::ScanSequence(JsonDocument* document) {
  JsonScanner scanner(document);
  std::vector<JsonDocument::Node>& nodes = scanner.nodes_;
  RETURN_IF_ERROR(scanner.Push(JsonType::kArray, 0, 0));
  for (scanner.SkipSpace(); scanner.at_ < scanner.text_.size(); scanner.SkipSpace()) {
    const std::size_t child = nodes.size();
    RETURN_IF_ERROR(scanner.Scan());
    scanner.open_ = 0;
    scanner.Within(nodes[child]);
    scanner.open_ = kNoParent;
  }
  nodes[0].end = static_cast<std::uint32_t>(scanner.text_.size());
  nodes[0].next = static_cast<std::uint32_t>(nodes.size());
  return OkStatus();
}

// One value and all inside it. A round takes a scalar or an opening bracket, and then what stands
// before the next value.
inline Status JsonScanner::Scan() {
  while (true) {
    const char first = Peek();
    RETURN_IF_ERROR(TakeValue());
    if (depth_ == 0) return OkStatus();
    SkipSpace();
    const bool is_entered = (first == '{' && Peek() != '}') || (first == '[' && Peek() != ']');
    if (!is_entered) {
      for (; Peek() != ','; SkipSpace()) {
        RETURN_IF_ERROR(Close());
        if (depth_ == 0) return OkStatus();
      }
      ++at_;
      SkipSpace();
    }
    if (nodes_[open_].type == JsonType::kObject) RETURN_IF_ERROR(TakeName());
  }
}

inline Status JsonScanner::TakeValue() {
  switch (Peek()) {
    case '{':
      return Open(JsonType::kObject);
    case '[':
      return Open(JsonType::kArray);
    case '"':
      return TakeString();
    case 't':
      return TakeWord("true", JsonType::kBool);
    case 'f':
      return TakeWord("false", JsonType::kBool);
    case 'n':
      return TakeWord("null", JsonType::kNull);
    default:
      return TakeNumber();
  }
}

inline Status JsonScanner::TakeName() {
  if (Peek() != '"') return Wrong("want the name of a member");
  RETURN_IF_ERROR(TakeString());
  SkipSpace();
  if (Peek() != ':') return Wrong("want a colon");
  ++at_;
  SkipSpace();
  return OkStatus();
}

inline Status JsonScanner::TakeString() {
  const std::size_t begin = at_++;
  std::uint8_t flags = 0;
  while (true) {
    at_ = SkipPlain(text_, at_);
    if (at_ >= text_.size()) return Wrong("");
    if (text_[at_] == '"') break;
    if (text_[at_] != '\\') return Wrong("a control character in a string");
    RETURN_IF_ERROR(TakeEscape(&flags));
  }
  ++at_;
  return Push(JsonType::kString, begin, flags);
}

inline std::uint32_t JsonScanner::HexAt(std::size_t at) const {
  return at + 4 <= text_.size() ? HexOf(text_.substr(at, 4)) : kNoHex;
}

inline Status JsonScanner::TakeEscape(std::uint8_t* flags) {
  *flags |= JsonDocument::kEscaped;
  const char c = at_ + 1 < text_.size() ? text_[at_ + 1] : '\0';
  if (c != 'u') {
    if (c == '\0' || std::strchr("\"\\/bfnrt", c) == nullptr)
      return Wrong("a bad escape sequence in a string");
    at_ += 2;
    return OkStatus();
  }
  const std::uint32_t unit = HexAt(at_ + 2);
  if (unit == kNoHex) return Wrong("a bad escape sequence in a string");
  at_ += 6;
  if (unit < 0xd800 || unit > 0xdfff) return OkStatus();
  const bool low_follows = text_.substr(at_, 2) == "\\u";
  const std::uint32_t low = unit < 0xdc00 && low_follows ? HexAt(at_ + 2) : kNoHex;
  if (low >= 0xdc00 && low <= 0xdfff) {
    at_ += 6;
  } else {
    halves_.push_back(static_cast<std::uint32_t>(at_ - 6));
  }
  return OkStatus();
}

inline std::size_t JsonScanner::DigitsFrom(std::size_t at) const {
  while (at < text_.size() && IsDigit(text_[at])) ++at;
  return at;
}

inline Status JsonScanner::TakeNumber() {
  const std::size_t begin = at_;
  std::size_t at = at_ + (Peek() == '-' ? 1 : 0);
  const auto digit_at = [this](std::size_t i) { return i < text_.size() && IsDigit(text_[i]); };
  if (!digit_at(at)) return Wrong("want a value");
  const std::size_t whole = at;
  at = DigitsFrom(at);
  if (text_[whole] == '0' && at - whole > 1) return Wrong("a number with a leading zero");
  if (at < text_.size() && text_[at] == '.') {
    if (!digit_at(at + 1)) return Wrong("a number without digits after its point");
    at = DigitsFrom(at + 1);
  }
  if (at < text_.size() && (text_[at] == 'e' || text_[at] == 'E')) {
    const std::size_t sign = at + 1;
    const bool has_sign = sign < text_.size() && (text_[sign] == '+' || text_[sign] == '-');
    at = sign + (has_sign ? 1 : 0);
    if (!digit_at(at)) return Wrong("a number without digits in its exponent");
    at = DigitsFrom(at);
  }
  at_ = at;
  return Push(JsonType::kNumber, begin, 0);
}

inline Status JsonScanner::TakeWord(std::string_view word, JsonType type) {
  if (text_.substr(at_, word.size()) != word) return Wrong("want a value");
  const std::size_t begin = at_;
  at_ += word.size();
  return Push(type, begin, 0);
}

inline Status JsonScanner::Open(JsonType type) {
  if (depth_ == kMaxDocumentDepth) return TooDeepAt(at_);
  const std::size_t begin = at_++;
  RETURN_IF_ERROR(Push(type, begin, 0));
  nodes_.back().next = open_;
  nodes_.back().height = 1;
  open_ = static_cast<std::uint32_t>(nodes_.size() - 1);
  ++depth_;
  return OkStatus();
}

inline Status JsonScanner::Close() {
  JsonDocument::Node& node = nodes_[open_];
  if (Peek() != (node.type == JsonType::kObject ? '}' : ']'))
    return Wrong("want ',' or the end of the array or object");
  ++at_;
  node.end = static_cast<std::uint32_t>(at_);
  open_ = node.next;
  node.next = static_cast<std::uint32_t>(nodes_.size());
  --depth_;
  Within(node);
  return OkStatus();
}

inline Status JsonScanner::Push(JsonType type, std::size_t begin, std::uint8_t flags) {
  if (nodes_.size() == kMaxDocumentNodes) return TooManyNodes();
  JsonDocument::Node& node = nodes_.emplace_back();  // in place: a copy would wait for its stores
  node.begin = static_cast<std::uint32_t>(begin);
  node.end = static_cast<std::uint32_t>(at_);
  node.next = static_cast<std::uint32_t>(nodes_.size());
  node.type = type;
  node.flags = flags;
  return OkStatus();
}

// Tells the open container what is inside it.
inline void JsonScanner::Within(const JsonDocument::Node& child) {
  if (open_ == kNoParent) return;
  JsonDocument::Node& parent = nodes_[open_];
  parent.flags |= child.flags & JsonDocument::kSpaced;
  const bool nested = child.type == JsonType::kObject || child.type == JsonType::kArray;
  if (nested) {
    parent.height =
        std::max<std::uint16_t>(parent.height, static_cast<std::uint16_t>(child.height + 1));
  }
}

}  // namespace carillon
