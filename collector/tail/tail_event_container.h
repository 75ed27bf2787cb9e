#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/json_document.h"
#include "collector/tail/line_cutter.h"

// What container runtimes write: each line of a program with its time and stream, long ones in
// pieces. Pure.
namespace carillon {

// containerd, CRI-O:  2026-12-18T15:00:00.123456789Z stdout F text   (P: a piece, more follows)
// Docker's json-file: {"log":"text\n","stream":"stdout","time":"2026-12-18T15:00:00.123456789Z"}
//                     (without \n: a piece)
struct ContainerLine {
  std::string text;
  std::string stream;     // stdout, stderr; empty: the line is of neither form, and is the text
  std::string time;       // as written
  std::uint64_t end = 0;  // FileLine::end of its last piece
  bool cut = false;       // it is not whole
  bool rest_is_left_out = false;  // FileLine::cut
  bool is_piece = false;          // more of it follows
};

// Threads: one caller at a time.
class ContainerJoiner {
 public:
  struct Options {
    std::size_t max_line_bytes = 64 << 10;  // what is longer comes in several lines
    std::size_t max_lines = 10'000;         // about: at most one more for each stream
    bool last = false;                      // pieces that are there wait for no others
  };

  // Lines that are whole, in the order in which they ended. Those behind the first piece whose rest
  // is not there yet wait with it, so that one position says what was read: `*end` is where to go
  // on. Requires: *end is where lines[0] begins.
  std::vector<ContainerLine> Join(const std::vector<FileLine>& lines, const Options& options,
                                  std::uint64_t* end);

 private:
  ContainerLine Read(const FileLine& line);
  bool ReadDocker(std::string_view text, ContainerLine* line);

  JsonDocument document_;
};

}  // namespace carillon
