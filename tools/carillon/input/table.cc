#include "tools/carillon/input/table.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/chunk/chunk_codec.h"
#include "base/json_writer.h"

namespace carillon {
namespace {

constexpr std::array<char, 4> kSeparators = {'\t', ';', ',', '|'};
constexpr std::size_t kMostNameBytes = 100;

std::string_view TrimCell(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r";
  const std::size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

// Where the row at the start of `text` ends: at a `line_end` outside of quotes; npos: not in it.
std::size_t EndOfRow(std::string_view text, char separator, char line_end) {
  bool quoted = false;
  bool at_start = true;  // of a value: elsewhere a quote is a character
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted) {
      quoted = c != '"';
      if (!quoted && i + 1 < text.size() && text[i + 1] == '"') {
        quoted = true;
        ++i;
      }
      continue;
    }
    if (c == line_end) return i;
    quoted = c == '"' && at_start;
    at_start = c == separator || (at_start && c == ' ');
  }
  return std::string_view::npos;
}

// Takes the first value off *row; false: it was the last.
bool TakeValue(std::string_view* row, char separator, std::string* value) {
  value->clear();
  const std::size_t start = std::min(row->find_first_not_of(' '), row->size());
  if (start == row->size() || (*row)[start] != '"') {
    const std::size_t end = std::min(row->find(separator), row->size());
    value->assign(TrimCell(row->substr(0, end)));
    row->remove_prefix(end);
  } else {
    row->remove_prefix(start + 1);
    while (!row->empty()) {
      const std::size_t quote = std::min(row->find('"'), row->size());
      value->append(row->substr(0, quote));
      row->remove_prefix(std::min(quote + 1, row->size()));
      if (!row->starts_with('"')) break;
      value->push_back('"');
      row->remove_prefix(1);
    }
    row->remove_prefix(std::min(row->find(separator), row->size()));
  }
  if (row->empty()) return false;
  row->remove_prefix(1);
  return true;
}

std::vector<std::string> SplitRow(std::string_view row, char separator) {
  std::vector<std::string> values(1);
  while (TakeValue(&row, separator, &values.back())) values.emplace_back();
  return values;
}

// Names of columns, and no line of a log with commas in it. The last ones may be missing.
bool AreNames(std::vector<std::string> values) {
  while (!values.empty() && values.back().empty()) values.pop_back();
  const bool are_names = std::all_of(values.begin(), values.end(), [](const std::string& name) {
    return !name.empty() && name.size() <= kMostNameBytes && !IsDigit(name.front()) &&
           name.find_first_of("{}[]<>=\"") == name.npos && name.find(": ") == name.npos;
  });
  std::sort(values.begin(), values.end());
  return are_names && values.size() >= 2 &&
         std::adjacent_find(values.begin(), values.end()) == values.end();
}

bool BeginsTable(std::string_view text, char separator, bool whole) {
  const std::size_t end = EndOfRow(text, separator, '\n');
  if (end == text.npos) return false;
  const std::vector<std::string> names = SplitRow(text.substr(0, end), separator);
  if (!AreNames(names)) return false;
  text.remove_prefix(end + 1);
  const std::size_t next = EndOfRow(text, separator, '\n');
  if (next == text.npos && !whole) return false;
  const std::string_view row = text.substr(0, next);
  return !row.starts_with('{') && SplitRow(row, separator).size() == names.size();
}

bool IsNumber(std::string_view text) {
  constexpr std::size_t kMaxDigits = 18;
  if (text.starts_with('-')) text.remove_prefix(1);
  const std::size_t point = std::min(text.find('.'), text.size());
  const std::string_view whole = text.substr(0, point);
  const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
  return !whole.empty() && text.size() <= kMaxDigits && (whole.front() != '0' || whole == "0") &&
         fraction.empty() == (point == text.size()) &&
         std::all_of(whole.begin(), whole.end(), IsDigit) &&
         std::all_of(fraction.begin(), fraction.end(), IsDigit);
}

class TableReader final : public RecordReader {
 public:
  TableReader(std::unique_ptr<StreamBuffer> buffer, TableShape shape, char line_end)
      : buffer_(std::move(buffer)), shape_(shape), line_end_(line_end) {}

  StatusOr<std::optional<Record>> Next() override {
    while (true) {
      ASSIGN_OR_RETURN(const std::optional<std::string_view> row, NextRow());
      if (!row.has_value()) return std::nullopt;
      Record record{.text = *row, .source = *row, .line = row_line_};
      if (TrimCell(*row).empty()) continue;
      if (too_long_) {
        record.problem = InvalidArgument("row is longer than {} bytes", kMaxEventBytes);
      } else if (row_line_ <= shape_.lines_before) {
        record.problem = InvalidArgument("line comes before the header row");
      } else if (names_.empty()) {
        SetNames(*row);
        continue;
      } else {
        record.problem = AppendRow(*row);
        if (record.problem.ok() && json_.size() == kTextPadding + 2) continue;  // nothing in it
        record.text = {json_.data(), json_.size() - kTextPadding};
      }
      return record;
    }
  }

  std::uint64_t position() const override { return buffer_->position(); }

 private:
  // Consumes the row before: its bytes stay where they are until the next Fill.
  StatusOr<std::optional<std::string_view>> NextRow() {
    Consume(std::exchange(used_, 0));
    row_line_ = line_;
    std::size_t end = std::string_view::npos;
    bool more = true;
    while (more) {
      const std::string_view view = buffer_->view();
      end = row_line_ <= shape_.lines_before ? view.find(line_end_)
                                             : EndOfRow(view, shape_.separator, line_end_);
      if (end != view.npos || view.size() > kMaxEventBytes) break;
      ASSIGN_OR_RETURN(more, buffer_->Fill());
    }
    const std::string_view view = buffer_->view();
    if (view.empty()) return std::nullopt;
    // A quote that nothing closes takes only its own line along.
    too_long_ = end == view.npos && view.size() > kMaxEventBytes;
    if (end == view.npos) end = std::min(view.find(line_end_), view.size());
    used_ = std::min(end + 1, view.size());
    return view.substr(0, end);
  }

  void Consume(std::size_t bytes) {
    const char* const begin = buffer_->view().data();
    line_ += static_cast<std::uint64_t>(std::count(begin, begin + bytes, line_end_));
    buffer_->Consume(bytes);
  }

  void SetNames(std::string_view row) {
    const std::vector<std::string> names = SplitRow(row, shape_.separator);
    for (std::size_t i = 0; i < names.size(); ++i) {
      std::string& name = names_.emplace_back("\"");
      AppendJsonEscaped(&name, names[i].empty() ? fmt::format("column{}", i + 1) : names[i]);
      name += "\":";
    }
  }

  Status AppendRow(std::string_view row) {
    json_ = "{";
    std::size_t column = 0;
    for (bool more = true; more; ++column) {
      more = TakeValue(&row, shape_.separator, &value_);
      if (value_.empty()) continue;
      if (column >= names_.size()) {
        json_.append(kTextPadding, '\0');
        return InvalidArgument("row has more values than the {} columns of the header",
                               names_.size());
      }
      if (json_.size() > 1) json_ += ',';
      json_ += names_[column];
      if (IsNumber(value_)) {
        json_ += value_;
      } else {
        json_ += '"';
        AppendJsonEscaped(&json_, value_);
        json_ += '"';
      }
    }
    json_ += '}';
    json_.append(kTextPadding, '\0');
    return OkStatus();
  }

  const std::unique_ptr<StreamBuffer> buffer_;
  const TableShape shape_;
  const char line_end_;
  std::vector<std::string> names_;  // each as JSON has it, with the colon
  std::string value_;
  std::string json_;
  std::size_t used_ = 0;  // bytes of the row that was returned last
  std::uint64_t line_ = 1;
  std::uint64_t row_line_ = 0;
  bool too_long_ = false;
};

}  // namespace

std::optional<TableShape> FindTable(std::string_view text, bool whole) {
  for (const char separator : kSeparators) {
    if (BeginsTable(text, separator, whole)) return TableShape{separator, 0};
  }
  return std::nullopt;
}

TableShape GuessTable(std::string_view text) {
  std::string_view rest = text;
  for (std::uint64_t before = 0; !rest.empty(); ++before) {
    if (const auto found = FindTable(rest, /*whole=*/true)) return {found->separator, before};
    rest.remove_prefix(std::min(rest.find('\n'), rest.size() - 1) + 1);
  }
  const std::string_view names = text.substr(0, text.find('\n'));
  const auto* const most =
      std::max_element(kSeparators.begin(), kSeparators.end(), [names](char a, char b) {
        return std::count(names.begin(), names.end(), a) <
               std::count(names.begin(), names.end(), b);
      });
  return {*most, 0};
}

std::unique_ptr<RecordReader> ReadTable(std::unique_ptr<StreamBuffer> buffer, TableShape shape,
                                        char line_end) {
  return std::make_unique<TableReader>(std::move(buffer), shape, line_end);
}

}  // namespace carillon
