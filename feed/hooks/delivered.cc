#include "feed/hooks/delivered.h"

#include <simdjson.h>

#include "base/text/json_writer.h"

namespace carillon {

namespace {

std::uint32_t MarkOf(std::uint64_t revision) {
  return static_cast<std::uint32_t>(revision) | 1;
}

}  // namespace

bool Delivered::Has(std::uint64_t epoch, std::uint64_t revision) const {
  return !revisions_.empty() && revisions_[epoch - hour_] == MarkOf(revision);
}

bool Delivered::Knows(std::uint64_t epoch) const {
  return put_off_.contains(epoch) || (!revisions_.empty() && revisions_[epoch - hour_] != 0);
}

void Delivered::Add(std::uint64_t epoch, std::uint64_t revision) {
  revisions_.resize(kHour);
  revisions_[epoch - hour_] = MarkOf(revision);
  put_off_.erase(epoch);
}

void Delivered::PutOff(std::uint64_t epoch, std::string why) {
  put_off_[epoch] = std::move(why);
}

std::string Delivered::Encode() const {
  JsonWriter json;
  json.BeginObject().Field("hour", hour_).Field("end", end_).Field("trouble", trouble);
  json.Key("seconds").BeginArray();
  for (std::size_t i = 0; i < revisions_.size(); ++i) {
    if (revisions_[i] != 0) json.Number(i).Number(revisions_[i]);
  }
  json.EndArray().Key("put_off").BeginArray();
  for (const auto& [epoch, why] : put_off_) {
    json.BeginObject().Field("epoch", epoch).Field("why", why).EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

StatusOr<Delivered> Delivered::Decode(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  const auto malformed = [&] {
    return DataLoss("malformed hook progress record: {}", line.substr(0, 100));
  };
  Delivered delivered;
  std::string_view trouble;
  simdjson::dom::array seconds;
  simdjson::dom::array put_off;
  if (object["hour"].get(delivered.hour_) != simdjson::SUCCESS ||
      object["end"].get(delivered.end_) != simdjson::SUCCESS ||
      object["trouble"].get(trouble) != simdjson::SUCCESS ||
      object["seconds"].get(seconds) != simdjson::SUCCESS ||
      object["put_off"].get(put_off) != simdjson::SUCCESS || seconds.size() % 2 != 0) {
    return malformed();
  }
  delivered.trouble = trouble;
  std::uint64_t offset = 0;
  bool is_offset = true;
  for (const simdjson::dom::element one : seconds) {
    std::uint64_t number = 0;
    if (one.get(number) != simdjson::SUCCESS) return malformed();
    if (is_offset) {
      offset = number;
    } else {
      if (offset >= kHour) return malformed();
      delivered.Add(delivered.hour_ + offset, number);
    }
    is_offset = !is_offset;
  }
  for (const simdjson::dom::element one : put_off) {
    std::uint64_t epoch = 0;
    std::string_view why;
    if (one["epoch"].get(epoch) != simdjson::SUCCESS || one["why"].get(why) != simdjson::SUCCESS) {
      return malformed();
    }
    delivered.PutOff(epoch, std::string(why));
  }
  return delivered;
}

}  // namespace carillon
