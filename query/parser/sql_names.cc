// Columns and fields in the expressions of SQL.
#include <algorithm>

#include <absl/hash/hash.h>
#include <fmt/ranges.h>

#include "base/reason.h"
#include "query/events/field_survey.h"
#include "query/events/log_columns.h"
#include "query/functions/functions.h"
#include "query/parser/field_names.h"
#include "query/parser/log_definitions.h"
#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"
#include "query/values/compound.h"

namespace carillon::sql {
namespace {

bool HasCapital(std::string_view text) {
  return std::any_of(text.begin(), text.end(), [](char c) { return c >= 'A' && c <= 'Z'; });
}

// The column of `value`, if that is a field or the whole event.
std::optional<Column> ColumnWithPath(const Query& query, const Expression& value) {
  if (value.op != Op::kSlot) return std::nullopt;
  const Column& column = query.columns[value.slot];
  const bool has_path =
      column.source == Column::Source::kField || column.source == Column::Source::kEvent;
  if (!has_path) return std::nullopt;
  return Column{.source = column.source, .path = OwnFieldOf(column.path), .table = column.table};
}

// As a query would name a column of events.
std::string NameOfColumn(const Column& column) {
  if (column.source == Column::Source::kSecond) return "time";
  std::string name;
  for (const NamedColumn& named : kBuiltInColumns) {
    if (named.source == column.source) return std::string(named.name);
  }
  const FieldPath path = OwnFieldOf(column.path);
  for (const std::string& part : path.parts) {
    name += (name.empty() ? "" : ".") + NameInSql(part);
  }
  return NameInQuery(name);
}

Kind KindOfSource(Column::Source source) {
  switch (source) {
    case Column::Source::kTime:
    case Column::Source::kSecond:
      return Kind::kTime;
    case Column::Source::kEpoch:
      return Kind::kInteger;
    case Column::Source::kDc:
    case Column::Source::kCell:
    case Column::Source::kType:
    case Column::Source::kSubtype:
      return Kind::kText;
    case Column::Source::kEvent:
      return Kind::kJson;
    case Column::Source::kRandom:
      return Kind::kDouble;
    case Column::Source::kField:
    case Column::Source::kResult:
      break;
  }
  return Kind::kNull;
}

}  // namespace

Expression ExpressionReader::ColumnOf(Column column) {
  std::vector<Column>& columns = query_->columns;
  const std::size_t found = column_index_.Find(
      columns, column, [](const Column& one) { return absl::HashOf(one.path.parts, one.number); },
      [&](const Column& one) { return one == column; });
  Expression slot =
      Expression::Slot(static_cast<std::uint32_t>(found), KindOfSource(column.source));
  slot.text = std::make_shared<const std::string>(NameOfColumn(column));
  if (found == columns.size()) columns.push_back(std::move(column));
  return slot;
}

Expression ExpressionReader::Field(std::uint32_t table, FieldPath path) {
  return ColumnOf({.source = Column::Source::kField, .path = std::move(path), .table = table});
}

Expression ExpressionReader::SecondOf(const Expression& time) {
  return ColumnOf({.source = Column::Source::kSecond, .table = query_->columns[time.slot].table});
}

bool ExpressionReader::IsEvent(const Expression& expression) const {
  return expression.op == Op::kSlot &&
         query_->columns[expression.slot].source == Column::Source::kEvent;
}

Expression ExpressionReader::AsFieldIfOfEvent(Expression value) {
  if (value.op != Op::kCall || value.function->name != "a field" || !IsEvent(value.arguments[0])) {
    return value;
  }
  FieldPath path{.parts = {}, .folds = value.arguments[1].constant.is_true()};
  Scratch scratch;
  for (Members parts(value.arguments[2].constant, &scratch); parts.Next();) {
    path.parts.emplace_back(parts.value().text);
  }
  // The call does not fail if events spell the name in two ways, and neither does a key of ->.
  path.is_exact = path.folds && !path.is_dotted();
  return Field(query_->columns[value.arguments[0].slot].table, std::move(path));
}

// What `event` means beside a value that no whole event can match.
Expression ExpressionReader::FieldNamedEvent(const Expression& event) {
  Expression field = Field(query_->columns[event.slot].table, {.parts = {"event"}});
  field.text = std::make_shared<const std::string>("event");
  return field;
}

Expression ExpressionReader::HasType(std::uint32_t table, const TypeTable& types) {
  return ConditionOfTypeTable(types, ColumnOf({.source = Column::Source::kType, .table = table}));
}

std::vector<SortKey> ExpressionReader::InputOrder() {
  if (folded_) {
    Expression position = Expression::Of(Op::kElement, Kind::kInteger, {});
    position.slot = 1;
    return {{.value = std::move(position)}};
  }
  if (scope_->tables().empty()) return {};
  const Table& first = scope_->tables()[0];
  const bool is_of_events = first.is_bucket || !first.bucket.empty();
  if (first.order.empty() && is_of_events)
    return {{.value = ColumnOf({.source = Column::Source::kTime})}};
  return first.order;
}

StatusOr<std::vector<Output>> ExpressionReader::ReadStar(const Node& node) {
  const std::vector<std::string> names = NamesOf(node, "fields");
  const std::vector<Table>& tables = scope_->tables();
  if (tables.empty()) return Refuse(node.location(), "FROM is missing: SELECT ... FROM events");
  const bool is_of_all = names.size() == 1;
  std::vector<Output> outputs;
  bool has_table = false;
  for (std::uint32_t number = 0; number < tables.size(); ++number) {
    const Table& table = tables[number];
    if (!is_of_all && tables.size() > 1 && table.name != names[names.size() - 2]) continue;
    has_table = true;
    for (const std::string& name : table.leading) {
      if (is_of_all) outputs.push_back(*std::ranges::find(scope_->merged(), name, &Output::name));
    }
    std::vector<Output> columns = table.columns;
    for (const NamedColumn& column :
         std::span(kBuiltInColumns, table.is_bucket ? std::size(kBuiltInColumns) : 0)) {
      columns.push_back(
          {std::string(column.name), ColumnOf({.source = column.source, .table = number})});
    }
    for (Output& column : columns) {
      if (is_of_all && std::ranges::find(table.merged, column.name) != table.merged.end()) continue;
      RETURN_IF_ERROR(CountCopy(column.value));
      outputs.push_back(std::move(column));
    }
  }
  if (has_table) return outputs;
  return Refuse(node.location(), fmt::format("FROM has no table {}", names[names.size() - 2]));
}

FieldPath ExpressionReader::PathOf(const Node& column) const {
  FieldPath path{.parts = NamesOf(column, "fields")};
  const auto at = static_cast<std::size_t>(column.location());
  const bool is_quoted = at < sql_.size() && sql_[at] == '"';
  path.folds = !is_quoted && std::ranges::none_of(path.parts, HasCapital);
  return path;
}

StatusOr<Expression> ExpressionReader::ReadColumn(const Node& node) {
  FieldPath name = PathOf(node);
  if (name.parts.back().empty()) {
    return Refuse(node.location(), "* is allowed only as an item of the SELECT list");
  }
  return ReadName(std::move(name), node.location());
}

StatusOr<Expression> ExpressionReader::ReadName(FieldPath name, int location) {
  for (std::size_t i = elements_.size(); i-- > 0;) {
    const NamedElement& element = elements_[i];
    std::vector<std::string>& parts = name.parts;
    if (parts.size() > 1 && parts[0] == element.table && parts[1] == element.column) {
      parts.erase(parts.begin());
    }
    if (parts[0] == element.table || parts[0] == element.column) {
      return Inside(element.value, parts, location);
    }
  }
  const StatusOr<std::optional<std::uint32_t>> table = scope_->TableOf(&name);
  if (HasReason(table.status(), ErrorReason::kOuterColumn)) {
    ASSIGN_OR_RETURN(std::optional<Expression> outer, select_->ReadOuterName(name, location));
    if (outer) return *std::move(outer);
  }
  if (table.status().code() == StatusCode::kInvalidArgument) {
    return WithReason(Refuse(location, Message(table.status())), FactsOf(table.status()).reason);
  }
  RETURN_IF_ERROR(table.status());
  if (table->has_value()) return ReadNameIn(**table, std::move(name), location);
  return Inside(std::ranges::find(scope_->merged(), name.parts[0], &Output::name)->value,
                name.parts, location);
}

StatusOr<Expression> ExpressionReader::ReadNameIn(std::uint32_t number, FieldPath name,
                                                  int location) {
  const Table& table = scope_->tables()[number];
  std::vector<std::string>& parts = name.parts;
  name.folds = name.folds && std::ranges::none_of(parts, HasCapital);
  if (const Output* const column = table.Find(parts[0])) {
    if (std::ranges::count(table.columns, parts[0], &Output::name) > 1) {
      query_->warnings.push_back(
          fmt::format("a subquery has several columns named {}; the first is used", parts[0]));
    }
    return Inside(column->value, parts, location);
  }
  if (table.events() != nullptr && std::ranges::any_of(table.columns, [&](const Output& other) {
        return other.name == "event" && other.value != table.events()->value;
      })) {
    return Refuse(location, fmt::format("{} may be in several tables of the subquery: select it "
                                        "there by name instead of *",
                                        parts[0]));
  }
  if (!table.bucket.empty() || table.events() != nullptr) {
    ASSIGN_OR_RETURN(std::optional<Expression> defined, ReadDefined(number, name, location));
    if (defined) return *std::move(defined);
    name = ResolveLogColumn(std::move(name));
  }
  if (table.is_bucket) {
    for (const NamedColumn& column : kBuiltInColumns) {
      if (parts.size() == 1 && column.name == parts[0]) {
        return ColumnOf({.source = column.source, .table = number});
      }
    }
    if (parts.size() > 1 && parts[0] == "event") parts.erase(parts.begin());
  }
  // SELECT * gives all fields.
  if (!table.bucket.empty()) return Field(number, std::move(name));
  if (const Output* const events = table.events()) {
    return FieldOfValue(events->value, name, location);
  }
  std::vector<std::string_view> names;
  names.reserve(table.columns.size());
  for (const Output& column : table.columns) names.emplace_back(column.name);
  return Refuse(location,
                fmt::format("no column {}; the columns are {}", parts[0], fmt::join(names, ", ")));
}

StatusOr<std::optional<Expression>> ExpressionReader::ReadDefined(std::uint32_t number,
                                                                  const FieldPath& name,
                                                                  int location) {
  if (options_.definitions == nullptr || in_log_column_ || name.parts.size() != 1)
    return std::nullopt;
  const std::string& bucket = scope_->tables()[number].bucket;
  ASSIGN_OR_RETURN(const std::string definition, options_.definitions->Use(bucket, name.parts[0]));
  if (definition.empty()) return std::nullopt;
  // The joined subqueries of expressions add tables later, which must not change the column's form.
  const auto is_in_from = [](const Table& one) { return one.is_bucket || !one.columns.empty(); };
  std::string_view witness = std::ranges::count_if(scope_->tables(), is_in_from) > 1 ? "type" : "";
  if (bucket.empty()) witness = "event";
  ASSIGN_OR_RETURN(const auto defined, QueryOfLogColumn(name.parts[0], definition, witness));
  std::vector<Expression> columns;
  for (const Column& column : defined->columns) {
    ASSIGN_OR_RETURN(columns.emplace_back(), ColumnOfTable(number, column, location));
  }
  Expression value = defined->outputs[0].value;
  ReplaceParts(&value, [&](Expression* part) {
    const bool is_column = part->op == Op::kSlot;
    if (is_column) *part = columns[part->slot];
    part->location = location;
    return is_column;
  });
  RETURN_IF_ERROR(CountCopy(value));
  return value;
}

// `column` is one of a bucket. A subquery has it by its name, or within its `event`.
StatusOr<Expression> ExpressionReader::ColumnOfTable(std::uint32_t number, Column column,
                                                     int location) {
  const Table& table = scope_->tables()[number];
  column.table = number;
  if (!table.bucket.empty()) return ColumnOf(std::move(column));
  if (column.source == Column::Source::kField) {
    return FieldOfValue(table.events()->value, column.path, location);
  }
  if (const Output* const own = table.Find(NameOfColumn(column))) return own->value;
  return Refuse(
      location,
      fmt::format(
          "the bucket's definition of this column needs {}: select that in the subquery too",
          NameOfColumn(column)));
}

StatusOr<Expression> ExpressionReader::FieldOfValue(Expression object, const FieldPath& path,
                                                    int location) {
  std::vector<Value> parts;
  parts.reserve(path.parts.size());
  for (const std::string& part : path.parts) parts.push_back(Value::Text(part));
  Scratch scratch;
  return Call("a field",
              {std::move(object), Expression::Constant(Value::Bool(path.folds)),
               Expression::Constant(ArrayOf(parts, &scratch))},
              location);
}

// The field `parts[1]` and so on of a column.
StatusOr<Expression> ExpressionReader::Inside(Expression column,
                                              const std::vector<std::string>& parts, int location) {
  RETURN_IF_ERROR(CountCopy(column));
  if (parts.size() > kMaxExpressionDepth)
    return Refuse(location, "the field name has too many parts between dots");
  if (parts.size() == 1) return column;
  const FieldPath inner{.parts = {parts.begin() + 1, parts.end()}, .folds = false};
  if (IsEvent(column)) {
    return Field(query_->columns[column.slot].table,
                 {.parts = inner.parts, .folds = std::ranges::none_of(inner.parts, HasCapital)});
  }
  Expression member = column;
  for (const std::string& part : inner.parts) {
    ASSIGN_OR_RETURN(member, ReadArrow("->", std::move(member),
                                       Expression::Constant(Value::Text(part)), location));
  }
  if (!inner.is_dotted()) return member;
  RETURN_IF_ERROR(CountCopy(column));
  ASSIGN_OR_RETURN(Expression dotted, FieldOfValue(std::move(column), inner, location));
  return Coalesce({std::move(member), std::move(dotted)});
}

// A constant key behind a field makes a longer path, which is found while the event is read.
StatusOr<Expression> ExpressionReader::ReadArrow(std::string_view sign, Expression left,
                                                 Expression right, int location) {
  std::optional<Column> field = ColumnWithPath(*query_, left);
  Expression member;
  if (field && right.is_constant() && !right.constant.is_null() &&
      ToInteger(right.constant).value_or(0) >= 0) {
    FieldPath& path = field->path;
    const bool was_dotted = path.is_dotted();
    AppendText(right.constant, &path.parts.emplace_back());
    path.folds = path.folds && !HasCapital(path.parts.back());
    if (!was_dotted && path.is_dotted()) path.is_exact = true;
    member = Field(field->table, std::move(path));
  } else {
    ASSIGN_OR_RETURN(member,
                     Call("the operator ->", {std::move(left), std::move(right)}, location));
  }
  if (sign == "->") return member;
  return Call("::text", {std::move(member)}, location);
}

}  // namespace carillon::sql
