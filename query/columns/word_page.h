#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "query/values/value.h"

// A page of a column's dictionary (docs/FORMATS.md, "Column file"). Pure.
namespace carillon::sql {

// A value of a field: the unescaped bytes of a string, or else its JSON.
struct Word {
  std::string_view bytes;
  bool is_string = true;
};

// Converts the dictionary entry `word` to an SQL value. nullopt: it is neither a string nor valid
// JSON. Strings in the result point into `word`.
std::optional<Value> ValueOfWord(const Word& word);

// Consecutive entries of a column's dictionary, which are stored and decoded together. Threads: any
// may read it.
class WordPage {
 public:
  // Serializes the dictionary entries `words` as one page. Requires: at least one entry, and at
  // most kMaxRawChunkBytes (base/chunk/chunk_codec.h) bytes in all.
  static Bytes Encode(std::span<const Word> words);
  // Decodes a dictionary page. DATA_LOSS: `bytes` is not what Encode wrote for `count` entries.
  static StatusOr<WordPage> Decode(ByteSpan bytes, std::size_t count);
  // Builds a dictionary page in memory from copies of `values`, instead of decoding it from a file.
  // Requires: there is at least one value, and none is null.
  static WordPage Of(std::span<const Value> values);

  bool empty() const { return starts_.empty(); }
  bool has_only_strings() const { return values_.empty(); }
  // Returns the dictionary entry `index`. Its string lives as long as the page, even if the page is
  // moved.
  Value At(std::size_t index) const {
    if (!values_.empty()) return values_[index];
    return Value::Text({text_.view().data() + starts_[index], starts_[index + 1] - starts_[index]});
  }

  // Returns the dictionary entry `index` as it was given to Encode.
  Word StoredAt(std::size_t index) const {
    return {.bytes = text().substr(starts_[index], starts_[index + 1] - starts_[index]),
            .is_string = values_.empty() || values_[index].kind == Kind::kText};
  }

  // The bytes of all dictionary entries of this page, without separators.
  std::string_view text() const { return text_.view(); }
  // The offset in text() of each dictionary entry of this page, followed by the size of text().
  std::span<const std::uint32_t> starts() const { return starts_; }

 private:
  bool DecodeHexIds(Decoder* decoder, std::size_t count);
  Status DecodeWords(Decoder* decoder, std::size_t count);

  SharedBytes text_;
  std::vector<std::uint32_t> starts_;
  std::vector<Value> values_;       // only if some word is no string
  std::shared_ptr<Scratch> lists_;  // texts of the arrays that are not stored in the normal style
};

}  // namespace carillon::sql
