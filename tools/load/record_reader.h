#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/load/stream_buffer.h"

// Cuts an input into the texts of single events, without looking into them.
namespace carillon {

struct Record {
  std::string_view text;  // one line, followed by kTextPadding readable bytes
  std::string_view
      source;              // the same as the input has it; of a problem, perhaps only its beginning
  std::uint64_t line = 0;  // where it begins, from 1
  Status problem;          // why this is no text of an event
  bool ended = true;       // false: a line without its end, the last one
  // Lines since the last record that are no records themselves, but have a place as if they were.
  std::uint64_t passed = 0;
};

// Threads: one caller at a time. Memory: twice the largest event (kMaxEventBytes).
class RecordReader {
 public:
  virtual ~RecordReader() = default;
  // The next record, valid until the next call; nullopt at the end. An error is the source's.
  // A record above kMaxEventBytes, or cut off by the end of the input, comes with a problem.
  virtual StatusOr<std::optional<Record>> Next() = 0;
  // How far the file has been read, in its own bytes.
  virtual std::uint64_t position() const = 0;
  // False: Next would wait for a pipe. Ends the life of the last record.
  virtual bool IsReady() { return true; }
  // A sentence for each kind of input so far that was not stored as the user may expect.
  virtual std::vector<std::string> Warnings() const { return {}; }
};

// A record a line, without the white space around it; empty lines are passed over.
std::unique_ptr<RecordReader> ReadLines(std::unique_ptr<StreamBuffer> buffer, char line_end = '\n',
                                        bool keeps_indent = false);

// JSON values as they follow each other, and the elements of top-level arrays, however they are
// laid out; each minified to one line, its strings and numbers untouched. White space and commas
// between them are not looked at. Whether a text is JSON is not checked.
//
// With `list`, the values are objects, and the records are the elements of their array of that
// name.
std::unique_ptr<RecordReader> ReadJsonValues(std::unique_ptr<StreamBuffer> buffer,
                                             std::string list = {});

// The names of the arrays of objects in the object that `json` begins with, as far as it is there.
std::vector<std::string> FindLists(std::string_view json);

}  // namespace carillon
