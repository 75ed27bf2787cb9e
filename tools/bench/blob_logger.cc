#include "tools/bench/blob_logger.h"

#include <thread>
#include <utility>

namespace carillon {

Status BlobLogger::Put(std::size_t connection, const std::string& path, ByteSpan value) {
  constexpr int kMaxAttempts = 50;
  for (int attempt = 1;; ++attempt) {
    CurlRequest request;
    request.url = fmt::format("http://{}{}", nodes_[connection % nodes_.size()], path);
    request.method = "PUT";
    request.body = value;
    request.headers = MakeCurlHeaders({});
    request.max_answer_bytes = 4096;
    request.timeout = std::chrono::seconds(30);
    const CurlResponse response = connections_.at(connection).Call(std::move(request));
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
  std::vector<Status> outcomes(kConnections);
  const auto send = [&](std::size_t connection) {
    for (std::size_t i = connection; i < values.size(); i += kConnections) {
      ChunkKey key = second.chunks[i].key;
      key.number += std::uint64_t{1} << 32;
      std::string path =
          fmt::format("/v1/chunks/{}?commit=1&bucket={}", ToString(key), second.bucket);
      if (i == 0 && second.seal)
        path += fmt::format("&seal={}&seal_epoch={}", second.seal->writer, key.epoch.value() - 1);
      outcomes[connection].Update(Put(connection, path, values[i].view()));
    }
  };
  std::vector<std::jthread> threads;
  threads.reserve(kConnections);
  for (std::size_t i = 0; i < kConnections; ++i) threads.emplace_back(send, i);
  threads.clear();
  for (const Status& outcome : outcomes) RETURN_IF_ERROR(outcome);
  return OkStatus();
}

}  // namespace carillon
