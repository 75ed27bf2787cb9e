#include <algorithm>
#include <string>

#include <simdjson.h>

#include "base/chunk/chunk_codec.h"
#include "tools/load/record_reader.h"

namespace carillon {
namespace {

static_assert(kTextPadding >= simdjson::SIMDJSON_PADDING);

bool IsSpace(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

// Finds where a value ends by its brackets and strings alone.
//
//   start --{ [--> nested --the last bracket--> ended
//     \--anything else--> scalar --a delimiter--> ended (the delimiter is not part of it)
class ValueScanner {
 public:
  // Looks at `text` from *at on, which ends behind what was looked at. True: the value ends there.
  bool FindEnd(std::string_view text, std::size_t* at) {
    for (; *at < text.size(); ++*at) {
      const char c = text[*at];
      if (in_string_) {
        HandleStringByte(c);
      } else if (c == '"') {
        in_string_ = true;
      } else if (c == '{' || c == '[') {
        ++depth_;
      } else if (depth_ == 0) {
        if (c == ',' || c == ']' || c == '}' || IsSpace(c)) return EndScalar(c, at);
      } else if ((c == '}' || c == ']') && --depth_ == 0) {
        ++*at;
        return true;
      }
      started_ = true;
    }
    return false;
  }
  // At the end of the input: a scalar may end there, nothing else.
  bool MayEndHere() const { return depth_ == 0 && !in_string_; }

 private:
  void HandleStringByte(char c) {
    if (escaped_) {
      escaped_ = false;
    } else if (c == '\\') {
      escaped_ = true;
    } else if (c == '"') {
      in_string_ = false;
    }
  }
  bool EndScalar(char delimiter, std::size_t* at) const {
    if (!started_ || delimiter == '}') ++*at;  // a stray bracket is a (bad) value of its own
    return true;
  }

  std::size_t depth_ = 0;
  bool started_ = false;
  bool in_string_ = false;
  bool escaped_ = false;
};

// Follows the objects around the lists of records, a byte at a time.
class WrapperScanner {
 public:
  // Whether `c` opens an array that is a member of an outermost object. Its name is then name().
  bool OpensList(char c) {
    constexpr std::size_t kMaxNameBytes = 256;
    if (in_string_) {
      in_string_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
      if (in_string_ && name_.size() < kMaxNameBytes) name_ += c;
    } else if (c == '"') {
      in_string_ = true;
      name_.clear();
    } else if (c == '{' || c == '[') {
      return ++depth_ == 2 && c == '[';
    } else if ((c == '}' || c == ']') && depth_ > 0) {
      --depth_;
    }
    return false;
  }
  bool is_inside() const { return depth_ > 0; }
  const std::string& name() const { return name_; }

 private:
  std::size_t depth_ = 0;
  bool in_string_ = false;
  bool escaped_ = false;
  std::string name_;  // the last string
};

class JsonValueReader final : public RecordReader {
 public:
  JsonValueReader(std::unique_ptr<StreamBuffer> buffer, std::string list)
      : buffer_(std::move(buffer)), list_(std::move(list)) {}

  StatusOr<std::optional<Record>> Next() override {
    ASSIGN_OR_RETURN(const bool found, SkipToValue());
    if (!found) return End();
    if (std::exchange(lacks_list_, false)) {
      Consume(1);
      return Record{{},
                    {},
                    line_,
                    InvalidArgument("a JSON object has no list {} to take the events from", list_)};
    }
    ValueScanner scanner;
    const std::uint64_t line = line_;
    std::size_t size = 0;
    while (!scanner.FindEnd(buffer_->view(), &size)) {
      if (size > kMaxEventBytes) return SkipTooLarge(scanner, line);
      ASSIGN_OR_RETURN(const bool more, buffer_->Fill());
      if (!more) return AtEndOfInput(scanner, line);
    }
    return Take(size, line);
  }

  std::uint64_t position() const override { return buffer_->position(); }

 private:
  void Consume(std::size_t bytes) {
    const std::string_view view = buffer_->view();
    line_ += static_cast<std::uint64_t>(std::count(view.begin(), view.begin() + bytes, '\n'));
    buffer_->Consume(bytes);
  }

  // Over white space, commas, and the brackets of top-level arrays. False at the end.
  StatusOr<bool> SkipToValue() {
    while (true) {
      const std::string_view view = buffer_->view();
      std::size_t skipped = 0;
      while (skipped < view.size() && Passes(view[skipped])) ++skipped;
      Consume(skipped);
      if (skipped < view.size()) return true;
      ASSIGN_OR_RETURN(const bool more, buffer_->Fill());
      if (!more) return false;
    }
  }

  bool Passes(char c) {
    if (!list_.empty() && !in_array_ && (wrapper_.is_inside() || c == '{')) return PassesWrapper(c);
    if (!list_.empty() && in_array_ && c == ']') wrapper_.OpensList(c);
    if (IsSpace(c) || c == ',') return true;
    if (c == '[' && !in_array_ && list_.empty()) return in_array_ = true;
    if (c != ']' || !in_array_) return false;
    in_array_ = false;
    return true;
  }

  bool PassesWrapper(char c) {
    if (wrapper_.OpensList(c) && wrapper_.name() == list_) in_array_ = has_list_ = true;
    lacks_list_ = !wrapper_.is_inside() && !std::exchange(has_list_, false);
    return !lacks_list_;
  }

  std::optional<Record> End() {
    if (!std::exchange(in_array_, false)) return std::nullopt;
    return Record{{}, {}, line_, InvalidArgument("the input ends inside a JSON array")};
  }

  Record AtEndOfInput(const ValueScanner& scanner, std::uint64_t line) {
    if (scanner.MayEndHere()) return Take(buffer_->view().size(), line);
    in_array_ = false;
    const std::string_view text = buffer_->view();
    Consume(text.size());
    return {text, text, line, InvalidArgument("the input ends inside a JSON value")};
  }

  // Requires: size <= view().size(). The bytes stay where they are until the next Fill.
  Record Take(std::size_t size, std::uint64_t line) {
    const std::string_view source = buffer_->view().substr(0, size);
    Consume(size);
    if (size > kMaxEventBytes) return TooLarge(source, line);
    minified_.resize(size + kTextPadding);
    std::size_t minified_size = 0;
    const auto error =
        simdjson::minify(source.data(), source.size(), minified_.data(), minified_size);
    if (error != simdjson::SUCCESS) {
      return {source, source, line, InvalidArgument("{}", simdjson::error_message(error))};
    }
    return {{minified_.data(), minified_size}, source, line, OkStatus()};
  }

  static Record TooLarge(std::string_view beginning, std::uint64_t line) {
    beginning = beginning.substr(0, kMaxEventBytes);
    return {beginning, beginning, line,
            InvalidArgument("a JSON value of more than {} bytes is too large for an event",
                            kMaxEventBytes)};
  }

  // Reads on to the end of the value with only its beginning kept.
  StatusOr<std::optional<Record>> SkipTooLarge(ValueScanner scanner, std::uint64_t line) {
    minified_ = buffer_->view().substr(0, kMaxEventBytes);
    Consume(buffer_->view().size());
    bool ended = false;
    while (!ended) {
      ASSIGN_OR_RETURN(const bool more, buffer_->Fill());
      if (!more) break;
      std::size_t looked_at = 0;
      ended = scanner.FindEnd(buffer_->view(), &looked_at);
      Consume(looked_at);
    }
    return TooLarge(minified_, line);
  }

  std::unique_ptr<StreamBuffer> buffer_;
  const std::string list_;
  WrapperScanner wrapper_;
  bool has_list_ = false;    // the object that is being read
  bool lacks_list_ = false;  // the object whose last byte is next
  std::string minified_;
  std::uint64_t line_ = 1;
  bool in_array_ = false;
};

}  // namespace

std::unique_ptr<RecordReader> ReadJsonValues(std::unique_ptr<StreamBuffer> buffer,
                                             std::string list) {
  return std::make_unique<JsonValueReader>(std::move(buffer), std::move(list));
}

std::vector<std::string> FindLists(std::string_view json) {
  std::vector<std::string> names;
  WrapperScanner wrapper;
  json.remove_prefix(std::min(json.find_first_not_of(" \t\r\n"), json.size()));
  if (!json.starts_with('{')) return names;
  for (std::size_t at = 0; at < json.size() && (at == 0 || wrapper.is_inside()); ++at) {
    if (!wrapper.OpensList(json[at])) continue;
    const std::size_t first = json.find_first_not_of(" \t\r\n", at + 1);
    if (first != json.npos && json[first] == '{') names.push_back(wrapper.name());
  }
  return names;
}

}  // namespace carillon
