#pragma once

#include <cstdint>
#include <string_view>

#include "base/ingest/json_document.h"
#include "base/status.h"

namespace carillon {

// The pass over a text that fills a document. Reads no byte outside of the text; no recursion.
// Grammar: RFC 8259, strictly; a byte order mark before it is passed over.
class JsonScanner {
 public:
  static Status ScanOne(JsonDocument* document);
  static Status ScanSequence(JsonDocument* document);

 private:
  explicit JsonScanner(JsonDocument* document);

  Status Scan();
  Status TakeValue();
  Status TakeName();
  Status TakeString();
  Status TakeEscape(std::uint8_t* flags);
  Status TakeNumber();
  Status TakeWord(std::string_view word, JsonType type);
  Status Open(JsonType type);
  Status Close();
  Status Push(JsonType type, std::size_t begin, std::uint8_t flags);
  void Within(const JsonDocument::Node& child);
  void SkipSpace();
  char Peek() const;
  std::size_t DigitsFrom(std::size_t at) const;
  std::uint32_t HexAt(std::size_t at) const;
  Status Wrong(std::string_view what) const;

  static constexpr std::uint32_t kNoParent = 0xffffffff;
  std::string_view text_;
  std::vector<JsonDocument::Node>& nodes_;
  std::vector<std::uint32_t>& halves_;
  std::size_t at_ = 0;
  std::uint32_t open_ = kNoParent;  // the innermost open container; its `next` holds its parent
  std::size_t depth_ = 0;
};

}  // namespace carillon
