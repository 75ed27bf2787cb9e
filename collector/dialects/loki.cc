#include "collector/dialects/loki.h"

#include <loki_push.pb.h>
#include <snappy.h>

#include "collector/dialects/answers.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/loki_labels.h"
#include "collector/dialects/protobuf_records.h"
#include "collector/dialects/shown_key.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

constexpr std::string_view kStreamLabels[] = {"job", "service_name", "app"};

bool IsProtobuf(const EdgeRequest& request) {
  return request.Header("Content-Type").starts_with("application/x-protobuf");
}

std::string StreamOf(JsonValue labels) {
  for (const std::string_view label : kStreamLabels) {
    std::string name = labels[label].Text();
    if (!name.empty()) return name;
  }
  return {};
}

Status AddValue(std::string_view stream, JsonValue labels, JsonValue value, EventWriter* writer) {
  JsonValue parts[3];
  std::size_t count = 0;
  for (const JsonValue part : value.items()) {
    if (count < std::size(parts)) parts[count] = part;
    ++count;
  }
  if (count < 2 || count > 3 || !parts[1].IsString()) {
    return writer->Reject("want [\"time\", \"line\"] for each entry of `values`");
  }
  for (const JsonValue part : {parts[1], parts[2], labels}) {
    if (const Status status = writer->CheckPart(part, 1); !status.ok()) {
      return writer->Reject(status);
    }
  }
  JsonObjectWriter out = writer->Begin();
  out.Add("message", parts[1].raw());
  if (labels.IsObject()) labels.AppendLine(out.Begin("labels"));
  if (parts[2].IsObject()) parts[2].AppendLine(out.Begin("metadata"));
  return writer->Finish(
      {.stream = stream, .time_us = TimeOfNumber(parts[0].Written(), TimeUnit::kNanoseconds)},
      &out);
}

Status DecodeJson(std::string_view body, EventWriter* writer) {
  JsonDocument document;
  RETURN_IF_ERROR(document.Parse(body));
  const JsonValue streams = document.root()["streams"];
  if (!streams.IsArray())
    return InvalidArgument("streams: want an array in this field of the body");
  for (const JsonValue stream : streams.items()) {
    const JsonValue values = stream["values"];
    if (!values.IsArray())
      return InvalidArgument("values: want an array in this field of each stream");
    const std::string name = StreamOf(stream["stream"]);
    for (const JsonValue value : values.items()) {
      RETURN_IF_ERROR(AddValue(name, stream["stream"], value, writer));
    }
  }
  return OkStatus();
}

std::optional<std::int64_t> TimeOfEntry(const loki::Entry& entry) {
  std::int64_t time_us = 0;
  const bool fits =
      !__builtin_mul_overflow(entry.timestamp().seconds(), std::int64_t{1'000'000}, &time_us) &&
      !__builtin_add_overflow(time_us, entry.timestamp().nanos() / 1000, &time_us);
  return fits && entry.has_timestamp() ? std::optional(time_us) : std::nullopt;
}

Status AddEntry(std::string_view stream, std::string_view labels, const loki::Entry& entry,
                EventWriter* writer) {
  JsonObjectWriter out = writer->Begin();
  out.AddText("message", entry.line());
  out.Add("labels", labels);
  if (entry.structured_metadata_size() > 0) {
    JsonObjectWriter metadata(out.Begin("metadata"));
    for (const loki::Label& label : entry.structured_metadata()) {
      metadata.AddText(label.name(), label.value());
    }
    metadata.End();
  }
  return writer->Finish({.stream = stream, .time_us = TimeOfEntry(entry)}, &out);
}

// The body, or what it holds as a block of snappy: Loki's clients pack it without a header that
// says so.
StatusOr<std::string_view> UnpackedPush(const EdgeRequest& request, std::string* unpacked) {
  if (!request.Header("Content-Encoding").empty()) return request.body;
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(request.body.data(), request.body.size(), &size)) {
    return InvalidArgument("body: invalid snappy data");
  }
  if (size > kMaxBatchBytes) {
    return OutOfRange("body: {} bytes after decompression, at most {} are allowed", size,
                      kMaxBatchBytes);
  }
  if (!snappy::IsValidCompressedBuffer(request.body.data(), request.body.size())) {
    return InvalidArgument("body: invalid snappy data");
  }
  snappy::Uncompress(request.body.data(), request.body.size(), unpacked);
  return *unpacked;
}

Status AddStream(const ProtobufRecords& reader, std::string_view stream, JsonDocument* labels,
                 EventWriter* writer) {
  constexpr std::size_t kMaxLabelBytes = std::size_t{1} << 20;
  std::string_view text;
  RETURN_IF_ERROR(
      reader.ForEach(stream, loki::Stream::kLabelsFieldNumber, [&](std::string_view one) {
        text = one;
        return OkStatus();
      }));
  std::string json;
  const Status read = text.size() <= kMaxLabelBytes
                          ? AppendLokiLabels(text, &json)
                          : InvalidArgument("the labels have more than {} bytes", kMaxLabelBytes);
  if (!read.ok()) json = "{}";
  RETURN_IF_ERROR(labels->Parse(json));
  const std::string name = StreamOf(labels->root());
  const auto add = [&](const loki::Entry& entry) {
    return read.ok() ? AddEntry(name, json, entry, writer) : writer->Reject(read);
  };
  return reader.AddEach<loki::Entry>(stream, loki::Stream::kEntriesFieldNumber, writer, add);
}

Status DecodeProtobuf(const EdgeRequest& request, EventWriter* writer) {
  std::string unpacked;
  ASSIGN_OR_RETURN(const std::string_view body, UnpackedPush(request, &unpacked));
  const ProtobufRecords reader("PushRequest");
  JsonDocument labels;
  return reader.ForEach(body, loki::PushRequest::kStreamsFieldNumber, [&](std::string_view stream) {
    return AddStream(reader, stream, &labels, writer);
  });
}

class LokiDialect final : public Dialect {
 public:
  std::string_view name() const override { return "loki"; }
  bool Matches(const EdgeRequest& request) const override {
    return request.method == "POST" &&
           (request.path == "/loki/api/v1/push" || request.path == "/api/prom/push");
  }
  std::string KeyOf(const EdgeRequest& request) const override {
    return AnyAuthorizationOf(request);
  }
  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    EventWriter writer("values", events);
    return IsProtobuf(request) ? DecodeProtobuf(request, &writer)
                               : DecodeJson(request.body, &writer);
  }
  // winston-loki and Serilog's sink send a whole batch again after any error, and lines have no
  // ids.
  bool TellsRejections(const EdgeRequest& /*request*/) const override { return false; }
  EdgeAnswer Answer(const EdgeRequest& /*request*/, const EdgeOutcome& outcome) const override {
    if (OverallStatus(outcome).ok() && !StatusOfBatch(outcome).ok()) {
      return JsonAnswer(200, fmt::format(R"({{"success":false{}}})", RejectionMembers(outcome)));
    }
    return AnswerOr(outcome, EmptyAnswer(204));
  }
};

}  // namespace

const Dialect& LokiPush() {
  static const LokiDialect dialect;
  return dialect;
}

}  // namespace carillon
