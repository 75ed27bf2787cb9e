#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include <google/protobuf/message_lite.h>

#include "base/status.h"
#include "collector/dialects/event_writer.h"

namespace carillon {

// The memory of one parsed record, without the contents of its strings. That is enough for about
// 80,000 attributes; with their default limits, OpenTelemetry's SDKs put up to 33,000 in a span.
inline constexpr std::size_t kMaxParsedRecordBytes = std::size_t{16} << 20;

// Reads a protobuf request one record at a time. Parsed as a whole, a request could take a hundred
// times its size before any limit applies.
//
// Every function returns INVALID_ARGUMENT for malformed bytes. Pure.
class ProtobufRecords {
 public:
  using Visitor = std::function<Status(std::string_view)>;

  // `request` is a literal that names the request's type in errors.
  explicit constexpr ProtobufRecords(std::string_view request) : request_(request) {}

  // Calls `visit` for each string or message with the field number `number`, until it fails.
  Status ForEach(std::string_view message, int number, const Visitor& visit) const;

  // Parses each message of the field `number`, and passes it to `add`, which returns a Status. A
  // record that is far too large for an event is rejected in `writer` instead.
  template <typename Record, typename Add>
  Status AddEach(std::string_view message, int number, EventWriter* writer, const Add& add) const {
    return ForEach(message, number, [&](std::string_view bytes) {
      Record record;
      const Status parsed = Parse(bytes, &record);
      if (parsed.code() == StatusCode::kOutOfRange) return writer->Reject(Message(parsed));
      return parsed.ok() ? add(record) : parsed;
    });
  }

  // Parses the singular field `number`. OUT_OF_RANGE: it is far too large for an event.
  Status ParseField(std::string_view message, int number,
                    google::protobuf::MessageLite* record) const;

 private:
  Status Parse(std::string_view bytes, google::protobuf::MessageLite* record) const;
  Status Malformed() const { return InvalidArgument("body: not a valid protobuf {}", request_); }

  std::string_view request_;
};

}  // namespace carillon
