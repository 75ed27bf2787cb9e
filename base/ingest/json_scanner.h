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
  Status TakeValue(char first);
  Status TakeName();
  Status TakeString();
  Status TakeEscape(std::uint8_t* flags);
  Status TakeNumber();
  Status TakeWord(std::string_view word, JsonType type);
  Status Open(JsonType type);
  Status Close();
  Status Push(JsonType type, std::size_t begin, std::uint8_t flags);
  void Within(const JsonDocument::Node& child);
  void SkipPlain();
  // Passes white space, and returns the character after it.
  char SkipSpace();
  char Peek() const;
  std::size_t DigitsFrom(std::size_t at) const;
  std::uint32_t HexAt(std::size_t at) const;
  Status Wrong(std::string_view what) const;

  static constexpr std::uint32_t kNoParent = 0xffffffff;
  std::string_view text_;
  JsonDocument* const document_;
  JsonDocument::Node* nodes_;  // the document's; its vector would be reloaded after each store
  std::size_t room_;
  std::size_t count_ = 0;
  std::size_t at_ = 0;
  // The special characters among the 64 bytes before `window_end_`, a bit for each. Short strings
  // share a window, so that the search for one end does not wait for that of the last.
  std::uint64_t specials_ = 0;
  std::size_t window_end_ = 0;
  std::uint32_t open_ = kNoParent;  // the innermost open container; its `next` holds its parent
  std::size_t depth_ = 0;
  bool is_in_object_ = false;
};

}  // namespace carillon
