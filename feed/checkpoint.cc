#include "feed/checkpoint.h"

#include <simdjson.h>

#include "base/text/json_writer.h"

namespace carillon {

EpochRange Checkpoint::DocumentsOf(const EpochRange& range) {
  return {.first = EpochOfDay(range.first.value() / kDaySeconds),
          .limit = EpochOfDay((range.limit.value() + kDaySeconds - 1) / kDaySeconds)};
}

std::uint64_t Checkpoint::end() const {
  return hours.empty() ? 0 : EpochsOfHour(hours.rbegin()->first).limit.value();
}

EpochSet Checkpoint::Differences(const HourTokens& tokens) const {
  EpochSet different;
  for (const auto& [hour, token] : tokens) {
    const auto known = hours.find(hour);
    if (known == hours.end() || known->second.token != token.low) different.Add(EpochsOfHour(hour));
  }
  return different;
}

std::string Checkpoint::EncodeDay(std::uint64_t day) const {
  constexpr std::uint64_t kHours = kDaySeconds / kHourSeconds;
  JsonWriter json;
  json.BeginObject().Field("floor", floor.value_or(0)).Key("hours").BeginArray();
  for (auto at = hours.lower_bound(day * kHours); at != hours.end() && at->first / kHours == day;
       ++at) {
    json.BeginObject().Field("hour", at->first).Field("token", at->second.token);
    json.Field("note", at->second.note).EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

Status Checkpoint::AddDay(std::string_view line) {
  const auto malformed = [&] {
    return DataLoss("malformed checkpoint of a view, hook, or consumer group: {}",
                    line.substr(0, 100));
  };
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  std::uint64_t its_floor = 0;
  simdjson::dom::array entries;
  if (object["floor"].get(its_floor) != simdjson::SUCCESS ||
      object["hours"].get(entries) != simdjson::SUCCESS) {
    return malformed();
  }
  floor = its_floor;
  for (const simdjson::dom::element one : entries) {
    std::uint64_t hour = 0;
    Entry entry;
    if (one["hour"].get(hour) != simdjson::SUCCESS || hour > kMaxEpoch / kHourSeconds ||
        one["token"].get(entry.token) != simdjson::SUCCESS ||
        one["note"].get(entry.note) != simdjson::SUCCESS) {
      return malformed();
    }
    hours[hour] = entry;
  }
  return OkStatus();
}

}  // namespace carillon
