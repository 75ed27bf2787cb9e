// The least CPU time of the steps that Carillon's interfaces take with events, for floors.py:
// `bare_steps FILE EVENTS_OF_A_CHUNK`. Prints a JSON object with nanoseconds for each event.
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>
#include <limits>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <simdjson.h>
#include <zstd.h>

#include "base/check.h"

namespace {

using Chunks = std::vector<std::string>;

// Of the whole process, so that the receiver of a socket counts.
double BestCpuNanoseconds(const auto& step) {
  double best = std::numeric_limits<double>::max();
  for (int round = 0; round < 3; ++round) {
    const std::clock_t before = std::clock();
    step();
    best = std::min(best, static_cast<double>(std::clock() - before) * 1e9 / CLOCKS_PER_SEC);
  }
  return best;
}

void WriteAll(int descriptor, const Chunks& chunks) {
  for (const std::string& chunk : chunks) {
    CHECK(write(descriptor, chunk.data(), chunk.size()) == static_cast<ssize_t>(chunk.size()));
  }
}

void SendOverSocket(const Chunks& chunks) {
  int ends[2];
  CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  const std::jthread receiver([from = ends[1]] {
    std::string buffer(1 << 18, '\0');
    while (read(from, buffer.data(), buffer.size()) > 0) {
    }
    close(from);
  });
  WriteAll(ends[0], chunks);
  close(ends[0]);
}

void WriteAndSync(const std::string& path, const Chunks& chunks) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600);
  CHECK(file >= 0 && unlink(path.c_str()) == 0);
  WriteAll(file, chunks);
  CHECK(fdatasync(file) == 0 && close(file) == 0);
}

void Parse(const Chunks& chunks) {
  simdjson::dom::parser parser;
  for (const std::string& chunk : chunks) {
    simdjson::dom::document_stream events;
    CHECK(parser.parse_many(chunk, std::max<std::size_t>(chunk.size(), 64)).get(events) == 0);
    for (const auto event : events) CHECK(event.error() == 0);
  }
}

}  // namespace

int main(int argc, char** argv) {
  CHECK(argc == 3);
  const std::size_t events_of_chunk = std::stoul(argv[2]);
  std::ifstream file(argv[1]);
  Chunks lines;
  std::size_t events = 0;
  for (std::string line; std::getline(file, line); ++events) {
    if (events % events_of_chunk == 0) lines.emplace_back();
    lines.back().append(line).push_back('\n');
  }
  std::size_t largest = 0;
  for (std::string& chunk : lines) {
    chunk.reserve(chunk.size() + simdjson::SIMDJSON_PADDING);
    largest = std::max(largest, chunk.size());
  }
  std::string out(ZSTD_compressBound(largest), '\0');
  Chunks frames;
  ZSTD_CCtx* const compressor = ZSTD_createCCtx();
  ZSTD_DCtx* const decompressor = ZSTD_createDCtx();
  const char* separator = "{";
  const auto report = [&](const char* name, const auto& step) {
    fmt::print(R"({}"{}":{:.1f})", std::exchange(separator, ","), name,
               BestCpuNanoseconds(step) / static_cast<double>(events));
  };
  report("compress", [&] {
    frames.clear();
    for (const std::string& chunk : lines) {
      frames.emplace_back(out.data(), ZSTD_compressCCtx(compressor, out.data(), out.size(),
                                                        chunk.data(), chunk.size(), 1));
    }
  });
  report("decompress", [&] {
    for (const std::string& frame : frames) {
      ZSTD_decompressDCtx(decompressor, out.data(), out.size(), frame.data(), frame.size());
    }
  });
  report("parse", [&] { Parse(lines); });
  report("send_lines", [&] { SendOverSocket(lines); });
  report("send_frames", [&] { SendOverSocket(frames); });
  report("store", [&] { WriteAndSync(std::string(argv[1]) + ".stored", frames); });
  fmt::print("}}\n");
  ZSTD_freeCCtx(compressor);
  ZSTD_freeDCtx(decompressor);
}
