#include "server/http/message_json.h"

#include <limits>
#include <set>

#include "base/model/bucket.h"
#include "base/time/moment.h"
#include "server/http/json_reader.h"

namespace carillon {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
using ProtoMessage = google::protobuf::Message;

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

Status ReadTextsMember(std::string_view name, simdjson::dom::element value, const ProtoField* field,
                       ProtoMessage* message) {
  simdjson::dom::array texts;
  if (value.get(texts) != simdjson::SUCCESS)
    return InvalidArgument("{} must be an array of strings", name);
  for (const simdjson::dom::element one : texts) {
    ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, one));
    message->GetReflection()->AddString(message, field, std::string(text));
  }
  return OkStatus();
}

}  // namespace

Status ReadMessageJson(ByteSpan body, Epoch now, ProtoMessage* message) {
  if (body.empty()) return OkStatus();
  const google::protobuf::Reflection& values = *message->GetReflection();
  std::set<int> given;
  return ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    const ProtoField* const field = message->GetDescriptor()->FindFieldByName(
        std::string(name == "ttl" ? "ttl_seconds" : name));
    if (field == nullptr ||
        (field->is_repeated() && field->cpp_type() != ProtoField::CPPTYPE_STRING)) {
      return InvalidArgument("unknown member '{}'", name);
    }
    if (!given.insert(field->number()).second) {
      return InvalidArgument("member '{}' is given twice", name);
    }
    if (field->is_repeated()) return ReadTextsMember(name, value, field, message);
    if (field->cpp_type() == ProtoField::CPPTYPE_MESSAGE) {
      if (!value.is_object()) return InvalidArgument("{} must be an object", name);
      return ReadMessageJson(simdjson::minify(value), now, values.MutableMessage(message, field));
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
