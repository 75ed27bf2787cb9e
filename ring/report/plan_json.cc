#include "ring/report/plan_json.h"

#include "base/text/json_writer.h"

namespace carillon {
namespace {

void WriteMoves(const PlannedChange& planned, JsonWriter* json) {
  const auto write_names = [&](std::string_view key, const HomeList& members) {
    json->Key(key).BeginArray();
    for (const std::uint16_t member : members) json->Text(planned.members[member].name);
    json->EndArray();
  };
  json->Key("moves").BeginArray();
  for (const PlannedMove& move : planned.plan.moves) {
    json->BeginObject().Field("partition", move.partition.value());
    write_names("from", move.from);
    write_names("to", move.to);
    json->Field("bytes", move.bytes).EndObject();
  }
  json->EndArray();
}

void WritePlannedMembers(const PlannedChange& planned, JsonWriter* json) {
  const std::vector<Turnover> exchanges = TurnoversOf(planned);
  json->Key("members").BeginArray();
  for (std::size_t i = 0; i < planned.members.size(); ++i) {
    const PlannedMember& member = planned.plan.members[i];
    json->BeginObject().Field("name", planned.members[i].name);
    json->Field("partitions_before", member.copies_before);
    json->Field("partitions_after", member.copies_after);
    json->Field("primaries_before", member.primaries_before);
    json->Field("primaries_after", member.primaries_after);
    json->Field("gains", exchanges[i].gained).Field("loses", exchanges[i].lost);
    json->Field("bytes_gained", member.bytes_gained).Field("bytes_lost", member.bytes_lost);
    json->Field("peak_bytes", member.peak_bytes);
    if (member.free_bytes) json->Field("free_bytes", *member.free_bytes);
    json->Field("rack", planned.members[i].rack).EndObject();
  }
  json->EndArray();
}

}  // namespace

std::vector<Turnover> TurnoversOf(const PlannedChange& planned) {
  std::vector<Turnover> exchanges(planned.members.size());
  for (const PlannedMove& move : planned.plan.moves) {
    for (const std::uint16_t member : move.gains) ++exchanges[member].gained;
    for (const std::uint16_t member : move.loses) ++exchanges[member].lost;
  }
  return exchanges;
}

std::string PlanJson(const PlannedChange& planned) {
  JsonWriter json;
  json.BeginObject().Field("plan", planned.id);
  json.Field("version", planned.plan.made_from.value());
  WritePlannedMembers(planned, &json);
  WriteMoves(planned, &json);
  json.Key("bytes_known").Bool(planned.plan.bytes_known);
  json.Field("bytes_moved", planned.plan.bytes_moved);
  json.Field("bytes_least", planned.plan.bytes_least).Field("seconds", planned.plan.seconds);
  json.Key("risks").BeginArray();
  for (const std::string& risk : planned.plan.risks) json.Text(risk);
  return json.EndArray().EndObject().Take() + "\n";
}

}  // namespace carillon
