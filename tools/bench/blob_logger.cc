#include "tools/bench/blob_logger.h"

#include <algorithm>
#include <thread>
#include <utility>

namespace carillon {

BlobLogger::BlobLogger(HttpNodes nodes, bool is_spread, bool is_named)
    : nodes_(std::move(nodes)),
      is_spread_(is_spread),
      is_named_(is_named),
      connections_(is_spread ? kSpreadConnections : kConnections) {}

Status BlobLogger::Send(std::size_t connection, const char* method, const std::string& path,
                        ByteSpan value) {
  constexpr int kMaxAttempts = 50;
  for (int attempt = 1;; ++attempt) {
    CurlRequest request;
    request.url = path;
    request.method = method;
    request.body = value;
    request.headers = MakeCurlHeaders({});
    request.max_answer_bytes = 4096;
    request.timeout = std::chrono::seconds(30);
    nodes_.Prepare(&connections_[connection], connection, std::move(request));
    const CurlResponse response = connections_[connection].Perform();
    if (response.status == 200) return OkStatus();
    if (response.status != 429 || attempt == kMaxAttempts) {
      return Unavailable("{} {}: {}", method, path,
                         response.status == 0 ? response.error() : response.body);
    }
    ++repeats_;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

std::size_t BlobLogger::LoggersOf(const Commit& second) const {
  return is_spread_ ? second.chunks.size() : std::min(second.chunks.size(), kConnections);
}

std::string BlobLogger::PathOf(const Commit& second, std::size_t chunk) const {
  ChunkKey key = second.chunks[chunk].key;
  const std::uint64_t writer = second.seal.value_or(Seal()).writer + chunk;
  if (is_named_) {
    const std::size_t loggers = LoggersOf(second);
    return fmt::format("/v1/writers/{}/{}?bucket={}&type={}&subtype={}&part={}&more={:d}",
                       writer - chunk + (chunk % loggers), key.epoch, second.bucket, key.type,
                       key.subtype, chunk / loggers, chunk + loggers < second.chunks.size());
  }
  key.number += std::uint64_t{1} << 32;
  std::string path = fmt::format("/v1/chunks/{}?commit=1&bucket={}", ToString(key), second.bucket);
  if ((chunk == 0 || is_spread_) && second.seal) {
    path += fmt::format("&seal={}&seal_epoch={}", writer, key.epoch.value() - 1);
  }
  return path;
}

Status BlobLogger::Leave() {
  for (std::size_t i = 0; i < LoggersOf(last_); ++i) {
    const std::uint64_t writer = last_.seal.value_or(Seal()).writer + i;
    RETURN_IF_ERROR(
        Send(0, "DELETE", fmt::format("/v1/writers/{}?bucket={}", writer, last_.bucket), {}));
  }
  return OkStatus();
}

Status BlobLogger::Write(const Commit& second, const std::vector<SharedBytes>& values) {
  if (is_named_) last_ = second;
  const WallTime start(std::chrono::seconds(second.epoch.value()));
  const Duration distance = Duration(std::chrono::seconds(1)) / static_cast<int>(values.size());
  std::vector<Status> outcomes(connections_.size());
  const auto send = [&](std::size_t connection) {
    for (std::size_t i = connection; i < values.size(); i += connections_.size()) {
      if (is_spread_) {
        std::this_thread::sleep_for(start + distance * static_cast<int>(i + 1) -
                                    SystemClock().WallNow());
      }
      outcomes[connection].Update(Send(connection, "PUT", PathOf(second, i), values[i].view()));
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
