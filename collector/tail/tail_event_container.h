#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/json_document.h"
#include "collector/tail/line_cutter.h"

// Parses the logs of container runtimes, which write each line of a program with its time and
// stream, and split long lines into pieces. Pure.
namespace carillon {

// A line of a container's log, parsed from one of these formats. A runtime splits a long line into
// several records ("pieces").
// containerd, CRI-O:  2026-12-18T15:00:00.123456789Z stdout F text   (P: a piece, more follows)
// Docker's json-file: {"log":"text\n","stream":"stdout","time":"2026-12-18T15:00:00.123456789Z"}
//                     (without \n: a piece)
struct ContainerLine {
  std::string text;
  std::string stream;  // stdout, stderr; empty: the line is of neither form, and is the text
  std::string time;    // as written
  std::optional<std::int64_t> time_us;
  std::uint64_t first_end = 0;    // FileLine::end of the first piece of the whole line
  std::uint64_t end = 0;          // FileLine::end of its last piece
  bool cut = false;               // it is not whole
  bool rest_is_left_out = false;  // FileLine::cut
  bool is_piece = false;          // more of it follows
};

// The names in the path of a container's log. The views point into the path; empty: unknown.
struct ContainerNames {
  std::string_view pod_namespace;
  std::string_view pod;
  std::string_view container;
};
// Kubernetes: .../NAMESPACE_POD_UID/CONTAINER/0.log  .../POD_NAMESPACE_CONTAINER-ID.log
// Docker:     .../ID-json.log, whose container is the short id that `docker ps` prints
// The suffix of a rotation may follow each.
ContainerNames ContainerNamesOf(std::string_view path);

// Reassembles the long lines that a container runtime has split into several records of one log
// file. Threads: one caller at a time.
class ContainerJoiner {
 public:
  struct Options {
    std::size_t max_line_bytes = 64 << 10;  // a longer line comes in parts, each marked as cut
    std::size_t max_lines = 10'000;         // about: at most one more for each stream
    bool last = false;                      // do not wait for missing pieces
  };

  // Returns the complete lines, in the order in which they ended. If the runtime has split a line
  // and its last record has not arrived, all lines from its first record on are held back, so that
  // one offset records what was read. Sets `*end` to the offset at which to resume. Requires:
  // `*end` is where lines[0] begins.
  std::vector<ContainerLine> Join(const std::vector<FileLine>& lines, const Options& options,
                                  std::uint64_t* end);

 private:
  ContainerLine Read(const FileLine& line);
  bool ReadDocker(std::string_view text, ContainerLine* line);

  JsonDocument document_;
  // The file offset at which Join last returned incomplete lines because Options::last was set, and
  // the streams (stdout, stderr) of those lines. The next line of each such stream is the rest of
  // the incomplete one, and is marked as cut too.
  std::uint64_t cut_at_ = 0;
  std::set<std::string> cut_streams_;
};

}  // namespace carillon
