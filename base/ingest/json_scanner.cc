#include "base/ingest/json_scanner.h"

#include <algorithm>
#include <bit>

#include "base/byte_vector.h"
#include "base/ingest/json_text.h"
#include "base/text/ascii.h"

namespace carillon {
namespace {

// It ends a run of plain characters.
bool IsSpecial(char c) {
  return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
}

constexpr std::size_t kWindowBytes = 64;

// IsSpecial of 16 bytes, a bit for each. The XOR maps '"' and the control characters to the 33
// lowest signed bytes, so that one comparison finds them.
std::uint64_t SpecialsAt(const char* from) {
  const ByteVector bytes = LoadBytes(from);
  return MatchBits(((bytes ^ -126) < -128 + 33) | (bytes == '\\'));
}

std::uint64_t SpecialsOfWindow(const char* from) {
  return SpecialsAt(from) | (SpecialsAt(from + 16) << 16) | (SpecialsAt(from + 32) << 32) |
         (SpecialsAt(from + 48) << 48);
}

// Returns the new size, or 0 if there may be no more nodes. Small steps leave reserved memory
// untouched, and the nodes move only when all of it is used.
[[gnu::noinline]] std::size_t GrowNodes(auto* nodes) {
  constexpr std::size_t kMaxStep = 4096;
  const std::size_t size = nodes->size();
  if (size == kMaxDocumentNodes) return 0;
  const std::size_t reserved = std::max<std::size_t>(nodes->capacity() - size, 1);
  nodes->resize(std::min(size + std::min({reserved, size + 16, kMaxStep}), kMaxDocumentNodes));
  return nodes->size();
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
    : text_(document->text_),
      document_(document),
      nodes_(document->nodes_.data()),
      room_(document->nodes_.size()) {
  if (text_.starts_with("\xef\xbb\xbf")) at_ = 3;
}

inline Status JsonScanner::Wrong(std::string_view what) const {
  return WrongAt(at_, text_.size(), what);
}

// At the end of the text it is a character that no rule takes.
inline char JsonScanner::Peek() const {
  return at_ < text_.size() ? text_[at_] : '\0';
}

inline char JsonScanner::SkipSpace() {
  const auto is_space = [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; };
  if (const char c = Peek(); c > ' ' || !is_space(c)) [[likely]] {
    return c;
  }
  for (++at_; is_space(Peek());) ++at_;
  if (open_ != kNoParent) nodes_[open_].flags |= JsonDocument::kSpaced;
  return Peek();
}

// Goes to the next special character, or to the end.
inline void JsonScanner::SkipPlain() {
  while (true) {
    if (at_ < window_end_) {
      const std::uint64_t ahead = specials_ >> ((at_ - window_end_) % kWindowBytes);
      if (ahead != 0) [[likely]] {
        at_ += static_cast<std::size_t>(std::countr_zero(ahead));
        return;
      }
      at_ = window_end_;
    }
    if (at_ >= text_.size() || text_.size() < kWindowBytes) break;
    window_end_ = std::min(at_ + kWindowBytes, text_.size());
    specials_ = SpecialsOfWindow(text_.data() + window_end_ - kWindowBytes);
  }
  while (at_ < text_.size() && !IsSpecial(text_[at_])) ++at_;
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
  RETURN_IF_ERROR(scanner.Push(JsonType::kArray, 0, 0));
  for (scanner.SkipSpace(); scanner.at_ < scanner.text_.size(); scanner.SkipSpace()) {
    const std::size_t child = scanner.count_;
    RETURN_IF_ERROR(scanner.Scan());
    scanner.open_ = 0;
    scanner.Within(scanner.nodes_[child]);
    scanner.open_ = kNoParent;
  }
  scanner.nodes_[0].end = static_cast<std::uint32_t>(scanner.text_.size());
  scanner.nodes_[0].next = static_cast<std::uint32_t>(scanner.count_);
  return OkStatus();
}

// One value and all inside it. A round takes a scalar or an opening bracket, and then what stands
// before the next value.
inline Status JsonScanner::Scan() {
  while (true) {
    const char first = SkipSpace();
    RETURN_IF_ERROR(TakeValue(first));
    if (depth_ == 0) return OkStatus();
    const bool is_entered =
        (first == '{' && SkipSpace() != '}') || (first == '[' && SkipSpace() != ']');
    if (!is_entered) {
      while (Peek() != ',' && SkipSpace() != ',') {
        RETURN_IF_ERROR(Close());
        if (depth_ == 0) return OkStatus();
      }
      ++at_;
    }
    if (is_in_object_) RETURN_IF_ERROR(TakeName());
  }
}

inline Status JsonScanner::TakeValue(char first) {
  if (first == '"') return TakeString();
  if (first <= '9') return TakeNumber();
  if (first == '{') return Open(JsonType::kObject);
  if (first == '[') return Open(JsonType::kArray);
  if (first == 't') return TakeWord("true", JsonType::kBool);
  if (first == 'f') return TakeWord("false", JsonType::kBool);
  return TakeWord("null", JsonType::kNull);
}

inline Status JsonScanner::TakeName() {
  if (Peek() != '"' && SkipSpace() != '"') return Wrong("want the name of a member");
  RETURN_IF_ERROR(TakeString());
  if (Peek() != ':' && SkipSpace() != ':') return Wrong("want a colon");
  ++at_;
  return OkStatus();
}

inline Status JsonScanner::TakeString() {
  const std::size_t begin = at_++;
  std::uint8_t flags = 0;
  while (true) {
    SkipPlain();
    if (at_ >= text_.size()) return Wrong("");
    if (text_[at_] == '"') [[likely]] {
      break;
    }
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
    const bool is_known = c == '"' || c == '\\' || c == '/' || c == 'n' || c == 't' || c == 'r' ||
                          c == 'b' || c == 'f';
    if (!is_known) return Wrong("a bad escape sequence in a string");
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
    document_->halves_.push_back(static_cast<std::uint32_t>(at_ - 6));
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
  nodes_[count_ - 1].next = open_;
  nodes_[count_ - 1].height = 1;
  open_ = static_cast<std::uint32_t>(count_ - 1);
  is_in_object_ = type == JsonType::kObject;
  ++depth_;
  return OkStatus();
}

inline Status JsonScanner::Close() {
  JsonDocument::Node& node = nodes_[open_];
  if (Peek() != (is_in_object_ ? '}' : ']'))
    return Wrong("want ',' or the end of the array or object");
  ++at_;
  node.end = static_cast<std::uint32_t>(at_);
  open_ = node.next;
  node.next = static_cast<std::uint32_t>(count_);
  is_in_object_ = --depth_ > 0 && nodes_[open_].type == JsonType::kObject;
  Within(node);
  return OkStatus();
}

inline Status JsonScanner::Push(JsonType type, std::size_t begin, std::uint8_t flags) {
  if (count_ == room_) [[unlikely]] {
    room_ = GrowNodes(&document_->nodes_);
    if (room_ == 0) return TooManyNodes();
    nodes_ = document_->nodes_.data();
  }
  JsonDocument::Node& node = nodes_[count_++];  // in place: a copy would wait for its stores
  node.begin = static_cast<std::uint32_t>(begin);
  node.end = static_cast<std::uint32_t>(at_);
  node.next = static_cast<std::uint32_t>(count_);
  node.type = type;
  node.flags = flags;
  node.height = 0;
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
