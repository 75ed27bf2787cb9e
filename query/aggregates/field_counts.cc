#include "query/aggregates/field_counts.h"

#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/text/json_escapes.h"
#include "query/values/json_scanner.h"
#include "query/values/value.h"

namespace carillon::sql {
namespace {

constexpr char kMaxCountedDepth = 100;
constexpr std::size_t kCountedFieldBytes = 256;  // of the nodes of both maps

std::string KeyOfInnerObject(std::string outer, std::string_view name) {
  ++outer[0];
  return outer.append(NameInSql(name)).append(".");
}

}  // namespace

FieldCounts::Entry* FieldCounts::FindOrAdd(std::string_view object, std::string_view name) {
  auto outer = objects_.find(object);
  if (outer != objects_.end()) {
    const auto found = outer->second.find(name);
    if (found != outer->second.end()) return &found->second;
  }
  if (object.empty() || object.size() + name.size() > kMaxPathBytes) {
    has_omitted_ = true;
    return nullptr;
  }
  if (outer == objects_.end()) outer = objects_.try_emplace(std::string(object)).first;
  Entry* added = &outer->second[std::string(name)];
  ++fields_;
  memory_ += kCountedFieldBytes + object.size() + name.size();
  if (outer->second.size() <= kMaxMembers) {
    if (fields_ <= kMaxFields) return added;
    outer = std::prev(objects_.end());
  }
  const auto last = std::prev(outer->second.end());
  if (&last->second == added) added = nullptr;
  has_omitted_ = true;
  --fields_;
  memory_ -= kCountedFieldBytes + outer->first.size() + last->first.size();
  outer->second.erase(last);
  if (outer->second.empty()) objects_.erase(outer);
  return added;
}

// Reads the rest of an object after its brace. False: a syntax error.
bool FieldCounts::AddMembers(const std::string& object, JsonScanner* json) {
  do {
    std::string_view name;
    bool has_escapes = false;
    if (!json->TakeString(&name, &has_escapes) || !json->Take(':')) return false;
    std::string unescaped;
    if (has_escapes) {
      AppendUnescaped(name, &unescaped);
      name = unescaped;
    }
    const bool is_object = json->Peek() == '{';
    const char* const begin = json->at();
    if (is_object && object[0] < kMaxCountedDepth && object.size() <= kMaxPathBytes) {
      json->Take('{');
      if (!json->Take('}')) {
        if (!AddMembers(KeyOfInnerObject(object, name), json)) return false;
        continue;
      }
    } else if (!json->Skip()) {
      return false;
    }
    Entry* const entry = FindOrAdd(object, name);
    if (entry != nullptr && std::exchange(entry->last_event, events_) != events_) {
      ++entry->counts[FieldTypeOfJson({begin, json->at()})];
    }
  } while (json->Take(','));
  return json->Take('}');
}

void FieldCounts::Add(std::string_view object) {
  ++events_;
  JsonScanner json(object, object.size());
  if (json.Take('{')) AddMembers(std::string(1, '\0'), &json);
}

void FieldCounts::AddCounts(std::string_view object, std::string_view name,
                            const TypeCounts& counts) {
  if (counts == TypeCounts()) return;
  Entry* const entry = FindOrAdd(object, name);
  for (std::size_t i = 0; entry != nullptr && i < counts.size(); ++i) entry->counts[i] += counts[i];
}

void FieldCounts::Add(std::span<const std::string> path, const TypeCounts& counts) {
  std::string object(1, '\0');
  for (const std::string& name : path.first(path.size() - 1)) {
    object = KeyOfInnerObject(std::move(object), name);
  }
  AddCounts(object, path.back(), counts);
}

void FieldCounts::Merge(const FieldCounts& other) {
  has_omitted_ = has_omitted_ || other.has_omitted_;
  for (const auto& [object, entries] : other.objects_) {
    for (const auto& [name, entry] : entries) AddCounts(object, name, entry.counts);
  }
}

void FieldCounts::AppendJson(std::string* out) const {
  const auto append_key = [out](std::string_view key) {
    if (out->back() != '{') out->push_back(',');
    sql::AppendJson(Value::Text(key), out);
    out->push_back(':');
  };
  out->push_back('{');
  for (const auto& [object, entries] : objects_) {
    for (const auto& [name, entry] : entries) {
      append_key(fmt::format("{}{}", object.substr(1), NameInSql(name)));
      out->push_back('{');
      for (std::size_t type = 0; type < entry.counts.size(); ++type) {
        if (entry.counts[type] == 0) continue;
        append_key(kFieldTypeNames[type]);
        out->append(std::to_string(entry.counts[type]));
      }
      out->push_back('}');
    }
  }
  if (has_omitted_) {
    append_key(kOmittedFields);
    out->append("{}");
  }
  out->push_back('}');
}

void FieldCounts::Encode(Bytes* out) const {
  PutVarint(out, has_omitted_ ? 1 : 0);
  PutVarint(out, fields_);
  for (const auto& [object, entries] : objects_) {
    for (const auto& [name, entry] : entries) {
      PutString(out, object);
      PutString(out, name);
      for (const std::uint64_t count : entry.counts) PutVarint(out, count);
    }
  }
}

void FieldCounts::Decode(Decoder* decoder) {
  if (decoder->Varint() != 0) has_omitted_ = true;
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    const std::string_view object = decoder->String();
    const std::string_view name = decoder->String();
    TypeCounts counts = {};
    for (std::uint64_t& count : counts) count = decoder->Varint();
    AddCounts(object, name, counts);
  }
}

}  // namespace carillon::sql
