#include "server/http/message_json.h"

#include <limits>
#include <set>

#include "base/bucket.h"
#include "base/check.h"
#include "base/json_writer.h"
#include "base/moment.h"
#include "server/http/json_reader.h"

namespace carillon {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
using ProtoMessage = google::protobuf::Message;

void WriteMessage(const ProtoMessage& message, JsonWriter* json);

// `index`: of a repeated field's element.
void WriteFieldValue(const ProtoMessage& message, const ProtoField* field, int index,
                     JsonWriter* json) {
  const google::protobuf::Reflection& values = *message.GetReflection();
  const ProtoField::CppType type = field->cpp_type();
  if (type == ProtoField::CPPTYPE_MESSAGE) {
    WriteMessage(field->is_repeated() ? values.GetRepeatedMessage(message, field, index)
                                      : values.GetMessage(message, field),
                 json);
  } else if (type == ProtoField::CPPTYPE_STRING) {
    json->Text(field->is_repeated() ? values.GetRepeatedString(message, field, index)
                                    : values.GetString(message, field));
  } else if (type == ProtoField::CPPTYPE_BOOL) {
    json->Bool(field->is_repeated() ? values.GetRepeatedBool(message, field, index)
                                    : values.GetBool(message, field));
  } else if (type == ProtoField::CPPTYPE_UINT32) {
    json->Number(field->is_repeated() ? values.GetRepeatedUInt32(message, field, index)
                                      : values.GetUInt32(message, field));
  } else {
    CHECK(type == ProtoField::CPPTYPE_UINT64);
    json->Number(field->is_repeated() ? values.GetRepeatedUInt64(message, field, index)
                                      : values.GetUInt64(message, field));
  }
}

void WriteMessage(const ProtoMessage& message, JsonWriter* json) {
  const google::protobuf::Reflection& values = *message.GetReflection();
  json->BeginObject();
  for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
    const ProtoField* const field = message.GetDescriptor()->field(i);
    if (field->is_repeated()) {
      json->Key(field->name()).BeginArray();
      for (int at = 0; at < values.FieldSize(message, field); ++at) {
        WriteFieldValue(message, field, at, json);
      }
      json->EndArray();
    } else if (!field->has_presence() || values.HasField(message, field)) {
      json->Key(field->name());
      WriteFieldValue(message, field, 0, json);
    }
  }
  json->EndObject();
}

StatusOr<std::uint64_t> ReadNumberMember(std::string_view name, simdjson::dom::element value,
                                         Epoch now, Edge edge) {
  std::string_view text;
  if (value.get(text) == simdjson::SUCCESS) {
    if (name == "ttl") return ParseTtl(text);
    if (name == "since" || name == "from" || name == "to") {
      ASSIGN_OR_RETURN(const Epoch second, ParseMoment(name, text, now, edge));
      return second.value();
    }
  }
  return JsonUnsigned(name, value, std::numeric_limits<std::uint64_t>::max());
}

}  // namespace

std::string MessageJson(const ProtoMessage& message) {
  JsonWriter json;
  WriteMessage(message, &json);
  return json.Take();
}

Status ReadMessageJson(ByteSpan body, Epoch now, ProtoMessage* message) {
  if (body.empty()) return OkStatus();
  const google::protobuf::Reflection& values = *message->GetReflection();
  std::set<int> given;
  return ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    const ProtoField* const field = message->GetDescriptor()->FindFieldByName(
        std::string(name == "ttl" ? "ttl_seconds" : name));
    if (field == nullptr || field->is_repeated()) {
      return InvalidArgument("unknown member '{}'", name);
    }
    if (!given.insert(field->number()).second) {
      return InvalidArgument("member '{}' is given twice", name);
    }
    if (field->cpp_type() == ProtoField::CPPTYPE_STRING) {
      ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
      values.SetString(message, field, std::string(text));
    } else if (field->cpp_type() == ProtoField::CPPTYPE_BOOL) {
      ASSIGN_OR_RETURN(const bool flag, JsonFlag(name, value));
      values.SetBool(message, field, flag);
    } else if (field->cpp_type() == ProtoField::CPPTYPE_UINT64) {
      const bool ends_range =
          name == "to" && message->GetDescriptor()->FindFieldByName("from") != nullptr;
      ASSIGN_OR_RETURN(
          const std::uint64_t number,
          ReadNumberMember(name, value, now, ends_range ? Edge::kLimit : Edge::kFirst));
      values.SetUInt64(message, field, number);
    } else {
      return InvalidArgument("unknown member '{}'", name);
    }
    return OkStatus();
  });
}

}  // namespace carillon
