#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "collector/dialects/forward_handshake.h"
#include "collector/dialects/forward_repeats.h"
#include "collector/dialects/msgpack.h"
#include "collector/dialects/stream_dialect.h"

namespace carillon {

// The greatest message, and what a compressed one may unpack to. Fluentd's `chunk_limit_size` for
// this must be at most so (8 MB in memory unless set).
inline constexpr std::size_t kMaxForwardBytes = std::size_t{32} << 20;
inline constexpr std::size_t kMaxForwardChunkIdBytes = 256;
// Events of a message go out in batches of at most kMaxEventsInRequest and about this size.
inline constexpr std::size_t kForwardBatchBytes = std::size_t{8} << 20;

// The memory of the events that one call of Feed returns. An entry of three bytes takes a hundred.
inline constexpr std::size_t kMaxForwardEventBytes = std::size_t{128} << 20;

// What a time that is [time, metadata] adds to its event (retain_metadata_in_forward_mode).
inline constexpr std::string_view kForwardMetadataField = "_metadata";

// The Fluent forward protocol, version 1 (github.com/fluent/fluentd/wiki/Forward-Protocol-
// Specification-v1): Message, Forward, PackedForward, CompressedPackedForward; packed entries as
// bin or, as Fluentd writes them, str.
//
// Events: the record, as JSON (see MsgpackReader::AppendJson). Stream: the tag. Time: the entry's;
// 0: none.
// Id: "CHUNK:PLACE" when the message has a chunk id, so that a chunk that Fluentd sends again has
// the same ids; "CHUNK.NUMBER:PLACE" when the chunk id is a hash of the content, as Fluent Bit's
// is: see ForwardRepeats. A record that is no map, or too deep, is rejected; the others of its
// message are taken. So is a message of metrics or traces (option fluent_signal), as a whole.
// Acknowledged, when the message has a chunk id: {"ack": id}, byte for byte as it came, once all
// batches of the message are kept (the last one carries it; an empty message is an empty batch).
// Not kept: the connection is closed, and the client sends the chunk again.
//
// Memory: kMaxForwardBytes, the unpacked message, and kMaxForwardEventBytes.
class ForwardSession final : public StreamSession {
 public:
  explicit ForwardSession(ForwardOptions options);
  ~ForwardSession() override;
  ForwardSession(const ForwardSession&) = delete;
  ForwardSession& operator=(const ForwardSession&) = delete;

  std::string_view key() const override { return handshake_.key(); }
  void SetAddress(std::string_view address) override { address_ = address; }
  void Begin(std::vector<StreamEffect>* effects) override;
  Status Feed(std::string_view bytes, std::vector<StreamEffect>* effects) override;
  void End(std::vector<StreamEffect>* effects) override;
  void HandleAcknowledged(std::size_t count) override;

 private:
  // A chunk whose client may not have its acknowledgement.
  struct Open {
    Hash128Value content;
    std::optional<std::uint64_t> number;  // of ForwardRepeats; nullopt: its id is its own
    bool acknowledged = false;
  };
  Status TakeMessage(std::string_view message, std::vector<StreamEffect>* effects);
  Status TakeEvents(std::string_view message, std::vector<StreamEffect>* effects);
  std::string NameChunk(std::string_view chunk, std::string_view tag, std::string_view entries);
  void ForgetAcknowledged();
  void LoseOpen();

  ForwardHandshake handshake_;
  MsgpackFramer framer_{kMaxForwardBytes};
  std::string buffer_;
  std::size_t event_bytes_ = 0;  // of the batches of this call of Feed
  const std::shared_ptr<ForwardRepeats> repeats_;
  std::string address_;
  std::deque<Open> open_;  // in order
};

}  // namespace carillon
