#include "collector/tenant/event_rules.h"

#include <algorithm>
#include <initializer_list>
#include <optional>

#include "base/check.h"
#include "base/hash.h"
#include "base/ingest/event_fields.h"
#include "base/ingest/json_text.h"
#include "collector/tenant/write_key.h"

namespace carillon {
namespace {

constexpr std::string_view kRedacted = "\"[redacted]\"";
constexpr std::size_t kHashDigits = 32;
constexpr std::uint64_t kMillion = 1'000'000;

// A piece of the text of an event.
struct Span {
  std::size_t begin = 0;
  std::size_t end = 0;
};

Span SpanOf(std::string_view piece, std::string_view text) {
  const auto begin = static_cast<std::size_t>(piece.data() - text.data());
  return {begin, begin + piece.size()};
}

// Every member of that name, in the order of the text: one that comes twice cannot hide behind the
// other.
void FindMembers(JsonValue object, std::string_view field, std::vector<JsonMember>* found) {
  std::string scratch;
  for (const JsonMember member : object.members()) {
    const std::string_view name = member.name.Text(&scratch);
    if (name == field) {
      found->push_back(member);
    } else if (field.starts_with(name) && field.size() > name.size() + 1 &&
               field[name.size()] == '.') {
      FindMembers(member.value, field.substr(name.size() + 1), found);
    }
  }
}

std::string HashedText(std::string_view salt, JsonValue value) {
  std::string scratch;
  std::string_view text = value.Text(&scratch);
  if (text.empty()) text = value.raw();
  std::string salted(salt);
  salted += '\0';
  salted += text;
  return '"' + ToHex(HashOf(salted)).substr(0, kHashDigits) + '"';
}

// What is written in place of a piece of the text; nullopt: the member at it goes.
struct Edit {
  Span name;
  Span piece;
  std::optional<std::string> by;
};

// Without the member, and without one of the commas beside it.
void CutMember(std::size_t begin, std::size_t end, std::string* json) {
  const std::size_t next = json->find_first_not_of(" \t\r\n", end);
  if (next != std::string::npos && (*json)[next] == ',') {
    end = next + 1;
  } else {
    const std::size_t before = json->find_last_not_of(" \t\r\n", begin - 1);
    if (before != std::string::npos && (*json)[before] == ',') begin = before;
  }
  json->erase(begin, end - begin);
}

// From the last to the first, so that positions stay right.
void Carry(const std::vector<Edit>& edits, std::string* json) {
  for (auto edit = edits.rbegin(); edit != edits.rend(); ++edit) {
    if (edit->by.has_value()) {
      json->replace(edit->piece.begin, edit->piece.end - edit->piece.begin, *edit->by);
    } else {
      CutMember(edit->name.begin, edit->piece.end, json);
    }
  }
}

void AppendMember(std::string_view name, std::string_view value, std::string* json) {
  const std::size_t close = json->rfind('}');
  const bool empty = (*json)[json->find_last_not_of(" \t", close - 1)] == '{';
  std::string member = empty ? "" : ",";
  AppendJsonString(name, &member);
  member += ':';
  member += value;
  json->insert(close, member);
}

// Finds every value that a rule to redact, hash, or remove means: also in each item of an array,
// and in JSON that a string holds. To redact or hash a field of a log line in JSON, a rule needs no
// `message.` before it: a secret that is missed is the greater harm. A rule to remove does need it,
// because such a rule often tidies what a shipper has put around the line.
class Concealer {
 public:
  Concealer(const EventRule& rule, std::string_view salt) : rule_(rule), salt_(salt) {}

  // `json` is the text of `root`'s document.
  std::vector<Edit> EditsOf(JsonValue root, std::string_view json, std::string_view field) const {
    std::vector<Edit> edits;
    Find(root, {.json = json, .edits = &edits}, field,
         /*is_event=*/rule_.action != EventRule::Action::kRemove);
    return edits;
  }

 private:
  struct Text {
    std::string_view json;
    std::vector<Edit>* edits = nullptr;
  };

  void Find(JsonValue value, const Text& text, std::string_view field, bool is_event) const {
    if (value.IsString()) return FindInString(value, text, {field}, is_event);
    for (const JsonValue item : value.items()) Find(item, text, field, /*is_event=*/false);
    std::string scratch;
    for (const JsonMember member : value.members()) {
      const std::string_view name = member.name.Text(&scratch);
      const bool is_inside =
          field.starts_with(name) && field.size() > name.size() + 1 && field[name.size()] == '.';
      const bool is_line =
          is_event && member.value.IsString() && std::ranges::count(kMessageFields, name) > 0;
      if (name == field) {
        text.edits->push_back(EditOf(member, text.json));
      } else if (is_line && is_inside) {
        FindInString(member.value, text, {field, field.substr(name.size() + 1)}, true);
      } else if (is_line || is_inside) {
        Find(member.value, text, is_line ? field : field.substr(name.size() + 1), is_line);
      }
    }
  }

  void FindInString(JsonValue value, const Text& text,
                    std::initializer_list<std::string_view> fields, bool is_event) const {
    if (value.Written().find('{') == std::string_view::npos) return;
    std::string json = value.Text();
    bool is_changed = false;
    for (const std::string_view field : fields) {
      JsonDocument document;
      if (!document.Parse(json).ok()) return;
      std::vector<Edit> edits;
      const std::string_view parsed = document.root().raw();
      Find(document.root(), {.json = parsed, .edits = &edits}, field, is_event);
      if (edits.empty()) continue;
      json = std::string(parsed);
      Carry(edits, &json);
      is_changed = true;
    }
    if (!is_changed) return;
    text.edits->push_back(
        {.name = {}, .piece = SpanOf(value.raw(), text.json), .by = JsonString(json)});
  }

  Edit EditOf(const JsonMember& member, std::string_view json) const {
    Edit edit{.name = SpanOf(member.name.raw(), json), .piece = SpanOf(member.value.raw(), json)};
    if (rule_.action == EventRule::Action::kRedact) edit.by = kRedacted;
    if (rule_.action == EventRule::Action::kHash) edit.by = HashedText(salt_, member.value);
    return edit;
  }

  const EventRule& rule_;
  const std::string_view salt_;
};

class Changer {
 public:
  Changer(std::string_view salt, JsonDocument* document, RuledEvent* event)
      : salt_(salt), document_(document), event_(event) {}

  bool Matches(const EventRule& rule) const {
    if (!rule.stream.Matches(event_->stream)) return false;
    for (const FieldTest& test : rule.when) {
      if (!Holds(test)) return false;
    }
    return true;
  }

  bool IsSampled(const EventRule& rule) const {
    std::string scratch;
    std::string_view chosen_by;
    if (!rule.fields.empty()) {
      const JsonValue value = FindField(document_->root(), rule.fields[0]);
      chosen_by = value.Text(&scratch);
    }
    if (chosen_by.empty()) chosen_by = event_->id.empty() ? event_->json : event_->id;
    return Hash64(chosen_by) % kMillion < rule.per_million;
  }

  void Change(const EventRule& rule) {
    if (rule.action == EventRule::Action::kRoute) return Route(rule);
    for (const std::string& field : rule.fields) {
      const std::vector<Edit> edits = EditsOf(rule, field);
      if (edits.empty() && rule.action != EventRule::Action::kSet) continue;
      if (edits.empty()) {
        AppendMember(field, rule.text, &event_->json);
      } else {
        Carry(edits, &event_->json);
      }
      CHECK(document_->Parse(event_->json).ok());
    }
  }

 private:
  std::vector<Edit> EditsOf(const EventRule& rule, std::string_view field) const {
    if (rule.action != EventRule::Action::kRename && rule.action != EventRule::Action::kSet) {
      return Concealer(rule, salt_).EditsOf(document_->root(), event_->json, field);
    }
    std::vector<JsonMember> members;
    FindMembers(document_->root(), field, &members);
    std::vector<Edit> edits;
    for (const JsonMember& member : members) {
      Edit edit{.name = SpanOf(member.name.raw(), event_->json),
                .piece = SpanOf(member.value.raw(), event_->json)};
      if (rule.action == EventRule::Action::kRename) {
        edit.piece = edit.name;
        edit.by = JsonString(rule.text);
      } else {
        edit.by = rule.text;
      }
      edits.push_back(std::move(edit));
    }
    return edits;
  }

  void Route(const EventRule& rule) {
    if (!rule.bucket.empty()) event_->bucket = rule.bucket;
    if (!rule.type.empty()) event_->type = rule.type;
    if (!rule.type.empty() || !rule.subtype.empty()) event_->subtype = rule.subtype;
  }

  bool Holds(const FieldTest& test) const {
    std::string scratch;
    const JsonValue value = FindField(document_->root(), test.field);
    switch (test.kind) {
      case FieldTest::Kind::kExists:
        return value.exists();
      case FieldTest::Kind::kAbsent:
        return !value.exists();
      case FieldTest::Kind::kEquals:
        return value.exists() && value.Text(&scratch) == test.text;
      case FieldTest::Kind::kPrefix:
        return value.exists() && value.Text(&scratch).starts_with(test.text);
    }
    return false;
  }

  const std::string_view salt_;
  JsonDocument* const document_;
  RuledEvent* const event_;
};

}  // namespace

bool StreamPattern::Matches(std::string_view stream) const {
  if (text_.empty()) return true;
  if (text_.back() != '*') return stream == text_;
  return stream.starts_with(std::string_view(text_).substr(0, text_.size() - 1));
}

JsonValue FindField(JsonValue object, std::string_view field) {
  if (const JsonValue value = object[field]; value.exists()) return value;
  for (std::size_t dot = field.find('.'); dot != std::string_view::npos;
       dot = field.find('.', dot + 1)) {
    const JsonValue inside = object[field.substr(0, dot)];
    if (!inside.exists()) continue;
    if (const JsonValue value = FindField(inside, field.substr(dot + 1)); value.exists()) {
      return value;
    }
  }
  return {};
}

void RemoveMembers(std::string_view name, JsonDocument* document, std::string* json) {
  std::string scratch;
  std::vector<Edit> edits;
  for (const JsonMember member : document->root().members()) {
    if (member.name.Text(&scratch) != name) continue;
    edits.push_back({.name = SpanOf(member.name.raw(), *json),
                     .piece = SpanOf(member.value.raw(), *json),
                     .by = std::nullopt});
  }
  if (edits.empty()) return;
  Carry(edits, json);
  CHECK(document->Parse(*json).ok());
}

RuleVerdict ApplyRules(const std::vector<EventRule>& rules, std::string_view salt,
                       JsonDocument* document, RuledEvent* event) {
  if (rules.empty()) return RuleVerdict::kKeep;
  Changer changer(salt, document, event);
  for (const EventRule& rule : rules) {
    if (!changer.Matches(rule)) continue;
    switch (rule.action) {
      case EventRule::Action::kKeep:
        return RuleVerdict::kKeep;
      case EventRule::Action::kDrop:
        return RuleVerdict::kDrop;
      case EventRule::Action::kBlock:
        return RuleVerdict::kBlock;
      case EventRule::Action::kSample:
        if (!changer.IsSampled(rule)) return RuleVerdict::kDrop;
        break;
      case EventRule::Action::kRedact:
      case EventRule::Action::kHash:
      case EventRule::Action::kRemove:
      case EventRule::Action::kRename:
      case EventRule::Action::kSet:
      case EventRule::Action::kRoute:
        changer.Change(rule);
        break;
    }
  }
  return RuleVerdict::kKeep;
}

}  // namespace carillon
