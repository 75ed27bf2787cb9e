#include "query/events/field_check.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include <fmt/ranges.h>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/contains.h"
#include "base/hash.h"
#include "base/model/warning_kind.h"
#include "base/text/spelling.h"
#include "query/events/log_column_names.h"
#include "query/functions/functions.h"
#include "query/functions/warnings.h"
#include "query/parser/field_names.h"
#include "query/parser/log_definitions.h"
#include "query/plan/query_edits.h"
#include "query/values/compound.h"

namespace carillon::sql {
namespace {

bool ReadsField(const Query& source, const Expression& expression,
                const std::function<bool(const FieldPath&)>& is_wanted) {
  bool reads = false;
  ForEachSlot(expression, [&](std::uint32_t slot) {
    const Column& column = source.columns[slot];
    reads = reads || (column.source == Column::Source::kField && is_wanted(column.path));
  });
  return reads;
}

// Visits the expressions over events, and the arguments of those for which `visit` returns false.
void VisitEventExpressions(Query source, const std::function<bool(Expression*)>& visit) {
  for (Expression* root : ReadersOfColumns(&source)) ReplaceParts(root, visit);
}

// Whether the SELECT list gives the name of the field to something else.
bool IsOutputAlias(const Query& source, const FieldPath& path) {
  const auto output = std::ranges::find(source.outputs, path.parts[0], &Output::name);
  if (output == source.outputs.end()) return false;
  const auto reads = [&](const Expression& expression) {
    return ReadsField(source, expression, [&](const FieldPath& one) { return one == path; });
  };
  if (!source.groups) return !reads(output->value);
  bool is_alias = true;
  ForEachSlot(output->value, [&](std::uint32_t slot) {
    const std::size_t keys = source.keys.size();
    const std::optional<Expression> input =
        slot < keys ? source.keys[slot] : source.aggregates[slot - keys].argument;
    is_alias = is_alias && !(input && reads(*input));
  });
  return is_alias;
}

// Whether a quoted name stands where a string is usual: after = or in the list of IN.
bool MayMeanString(const Query& source, const FieldPath& path) {
  bool is_compared = false;
  VisitEventExpressions(source, [&](const Expression* part) {
    if (part->op != Op::kEqual && part->op != Op::kIn && part->op != Op::kDistinct) return false;
    for (const Expression& one : std::span(part->arguments).subspan(1)) {
      is_compared = is_compared || (one.op == Op::kSlot && source.columns[one.slot].path == path);
    }
    return false;
  });
  return is_compared && !path.folds;
}

// First a similar spelling, then a similar last part in another object.
std::vector<std::string> NearestFields(const FieldPath& path, const FieldSurvey& survey) {
  constexpr std::size_t kMaxNames = 3;
  const auto last_part = [](const std::string& name) { return name.substr(name.rfind('.') + 1); };
  const std::string typed = fmt::format("{}", fmt::join(path.parts, "."));
  std::vector<std::string> names;
  std::vector<std::string> last_parts;
  for (const auto& [name, field] : survey.fields()) {
    std::erase(names.emplace_back(name), '"');
    last_parts.push_back(last_part(names.back()));
  }
  const std::optional<std::string> whole = NearestSpelling(typed, names);
  // A field in another object is a weaker guess: "home" must not suggest service.name.
  const std::optional<std::string> last = NearestSpelling(last_part(typed), last_parts, 1);
  std::vector<std::string> nearest;
  std::size_t i = 0;
  for (const auto& [name, field] : survey.fields()) {
    // Without quotes, `event.` would be read as the prefix of a field.
    const std::string sql =
        name.starts_with("event.") ? fmt::format("\"{}\"", names[i]) : NameInQuery(name);
    if (names[i] == whole) {
      nearest.insert(nearest.begin(), sql);
    } else if (last_parts[i] == last || last_parts[i].starts_with(last_part(typed) + "_")) {
      nearest.push_back(sql);
    }
    ++i;
  }
  nearest.resize(std::min(nearest.size(), kMaxNames));
  return nearest;
}

// `->'a'->'b'`, if `survey` has a field or an object at these parts; otherwise empty.
std::string ArrowsTo(std::span<const std::string> parts, const FieldSurvey& survey) {
  std::string name;
  std::string arrows;
  for (const std::string& part : parts) {
    name += NameInSql(part) + ".";
    arrows += fmt::format("->'{}'", part);
  }
  const auto is_at_parts = [&](const auto& field) { return (field.first + ".").starts_with(name); };
  return std::ranges::any_of(survey.fields(), is_at_parts) ? arrows : "";
}

// Returns a reader that has met those of `paths` which the events have.
EventReader SearchFields(const std::vector<FieldPath>& paths, ByteSpan ndjson) {
  EventReader reader(paths);
  std::vector<Value> values(paths.size());
  ForEachEvent(ndjson, [&](std::string_view event) {
    reader.Read(event, event.size(), values);
    return std::ranges::any_of(values, &Value::is_null);
  });
  return reader;
}

}  // namespace

std::uint32_t FieldIdOf(const FieldPath& path) {
  Bytes bytes(1, static_cast<char>((path.folds ? 1 : 0) | (path.is_exact ? 2 : 0)));
  for (const std::string& part : path.parts) PutString(&bytes, part);
  return static_cast<std::uint32_t>(Hash64(bytes));
}

std::vector<FieldPath> FieldsOf(const Query& source) {
  std::vector<FieldPath> paths;
  for (const Column& column : source.columns) {
    if (column.source == Column::Source::kField) paths.push_back(column.path);
  }
  return paths;
}

FieldCheck::FieldCheck(const Query* source, std::vector<FieldPath> missing)
    : source_(source), missing_(std::move(missing)) {
  DropAlternatives();
}

void FieldCheck::DropAlternatives() {
  if (missing_.empty()) return;
  const std::set<std::uint32_t> ids(std::from_range, missing_ | std::views::transform(FieldIdOf));
  const auto is_found = [&](const FieldPath& path) { return !ids.contains(FieldIdOf(path)); };
  std::set<std::uint32_t> needed;
  VisitEventExpressions(*source_, [&](const Expression* part) {
    if (part->op == Op::kSlot) needed.insert(FieldIdOf(source_->columns[part->slot].path));
    // The query's author did not write these names.
    if (part->function != nullptr && part->function->name == kLogColumnFunction) return true;
    return part->op == Op::kCoalesce && part->arguments.size() > 1 &&
           ReadsField(*source_, *part, is_found);
  });
  std::erase_if(missing_, [&](const FieldPath& path) {
    // A later stage may need an event's own `_level`, which few events have, for a defined column.
    return !needed.contains(FieldIdOf(path)) ||
           (path.parts.size() == 1 && IsLogColumnName(path.parts[0]));
  });
}

void FieldCheck::Add(ByteSpan ndjson, const std::vector<std::uint32_t>& absent) {
  constexpr std::size_t kSurveyedOfChunk = 16;
  constexpr std::size_t kMaxSurveyed = 1000;
  if (is_done()) return;
  const std::size_t survey_limit = std::min(survey_.events() + kSurveyedOfChunk, kMaxSurveyed);
  ForEachEvent(ndjson, [&](std::string_view event) {
    if (survey_.events() == survey_limit) return false;
    survey_.Add(event);
    SurveyStrings(event);
    return true;
  });
  const auto is_absent = [&](const FieldPath& path) { return Contains(absent, FieldIdOf(path)); };
  if (std::ranges::all_of(missing_, is_absent)) return;
  const EventReader reader = SearchFields(missing_, ndjson);
  std::vector<FieldPath> left;
  for (std::size_t i = 0; i < missing_.size(); ++i) {
    if (!reader.HasMet(i)) left.push_back(missing_[i]);
  }
  if (left.size() == missing_.size()) return;
  missing_ = std::move(left);
  DropAlternatives();
}

void FieldCheck::AddOtherType(const std::string& type, ByteSpan ndjson) {
  constexpr std::size_t kMaxTypes = 3;
  const EventReader reader = SearchFields(missing_, ndjson);
  for (std::size_t i = 0; i < missing_.size(); ++i) {
    if (!reader.HasMet(i)) continue;
    std::set<std::string>& types = other_types_[FieldIdOf(missing_[i])];
    if (types.size() < kMaxTypes) types.insert(type);
  }
}

void FieldCheck::SurveyStrings(std::string_view event) {
  constexpr std::size_t kMaxStrings = 8;
  Scratch scratch;
  for (Members members(Value::Json(event), &scratch); members.Next();) {
    const Value& value = members.value();
    if (value.kind != Kind::kText || !value.text.starts_with('{')) continue;
    const std::string name = NameInSql(members.key());
    if (in_strings_.size() < kMaxStrings || in_strings_.contains(name)) {
      in_strings_[name].Add(value.text);
    }
  }
}

std::string FieldCheck::HintFor(const FieldPath& path) const {
  std::string hint;
  if (path.parts.size() == 1 && IsOutputAlias(*source_, path)) {
    return "; an alias of the SELECT list is not visible there: repeat its expression";
  }
  if (path.parts.size() == 1 && MayMeanString(*source_, path)) {
    hint = fmt::format("; write a string in single quotes: '{}'", path.parts[0]);
  }
  for (const auto& [name, inside] : in_strings_) {
    const bool has_name = path.parts.size() > 1 && NameInSql(path.parts[0]) == name;
    const std::string arrows = ArrowsTo(std::span(path.parts).subspan(has_name ? 1 : 0), inside);
    if (arrows.empty()) continue;
    return fmt::format("; it is inside the string {0}: write {0}::jsonb{1}", NameInQuery(name),
                       arrows);
  }
  if (const auto types = other_types_.find(FieldIdOf(path)); types != other_types_.end()) {
    hint += fmt::format("; it belongs to another type: {}", fmt::join(types->second, ", "));
  }
  const std::vector<std::string> nearest = NearestFields(path, survey_);
  if (!nearest.empty()) hint += fmt::format("; did you mean {}?", fmt::join(nearest, " or "));
  return hint;
}

std::vector<std::string> FieldCheck::Texts(bool is_filtered) const {
  constexpr std::ptrdiff_t kMaxHints = 32;  // each reads the whole query
  Warnings warnings;                        // limits their number and their length
  for (const auto& [number, path] : std::views::enumerate(missing_)) {
    std::vector<std::string> parts;
    for (const std::string& part : path.parts) parts.push_back(NameInSql(part));
    if (!path.folds && parts == path.parts) parts[0] = fmt::format("\"{}\"", parts[0]);
    warnings.Add(fmt::format("{}{}{}{}", kUnknownField, fmt::join(parts, "."),
                             is_filtered ? "; events of other types or origins may have it" : "",
                             number < kMaxHints ? HintFor(path) : ""));
  }
  std::vector<std::string> texts = warnings.Texts();
  for (std::string& text : texts) text = WholeText(text);
  return texts;
}

}  // namespace carillon::sql
