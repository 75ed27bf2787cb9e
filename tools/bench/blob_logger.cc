#include "tools/bench/blob_logger.h"

#include <thread>
#include <utility>

namespace carillon {

BlobLogger::BlobLogger(HttpNodes nodes, bool is_spread)
    : nodes_(std::move(nodes)),
      is_spread_(is_spread),
      connections_(is_spread ? kSpreadConnections : kConnections) {}

Status BlobLogger::Put(std::size_t connection, const std::string& path, ByteSpan value) {
  constexpr int kMaxAttempts = 50;
  for (int attempt = 1;; ++attempt) {
    CurlRequest request;
    request.url = path;
    request.method = "PUT";
    request.body = value;
    request.headers = MakeCurlHeaders({});
    request.max_answer_bytes = 4096;
    request.timeout = std::chrono::seconds(30);
    nodes_.Prepare(&connections_[connection], connection, std::move(request));
    const CurlResponse response = connections_[connection].Perform();
    if (response.status == 200) return OkStatus();
    if (response.status != 429 || attempt == kMaxAttempts) {
      return Unavailable("PUT {}: {}", path,
                         response.status == 0 ? response.error() : response.body);
    }
    ++repeats_;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

Status BlobLogger::Write(const Commit& second, const std::vector<SharedBytes>& values) {
  const WallTime start(std::chrono::seconds(second.epoch.value()));
  const Duration distance = Duration(std::chrono::seconds(1)) / static_cast<int>(values.size());
  std::vector<Status> outcomes(connections_.size());
  const auto send = [&](std::size_t connection) {
    for (std::size_t i = connection; i < values.size(); i += connections_.size()) {
      ChunkKey key = second.chunks[i].key;
      key.number += std::uint64_t{1} << 32;
      std::string path =
          fmt::format("/v1/chunks/{}?commit=1&bucket={}", ToString(key), second.bucket);
      if ((i == 0 || is_spread_) && second.seal) {
        path +=
            fmt::format("&seal={}&seal_epoch={}", second.seal->writer + i, key.epoch.value() - 1);
      }
      if (is_spread_) {
        std::this_thread::sleep_for(start + distance * static_cast<int>(i + 1) -
                                    SystemClock().WallNow());
      }
      outcomes[connection].Update(Put(connection, path, values[i].view()));
    }
  };
  std::vector<std::jthread> threads;
  threads.reserve(connections_.size());
  for (std::size_t i = 0; i < connections_.size(); ++i) threads.emplace_back(send, i);
  threads.clear();
  for (const Status& outcome : outcomes) RETURN_IF_ERROR(outcome);
  return OkStatus();
}

}  // namespace carillon
