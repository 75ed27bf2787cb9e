#include "tools/postgres/columns.h"

#include <string_view>

#include "query/events/log_column_names.h"
#include "tools/postgres/options.h"

namespace carillon::postgres {
namespace {

struct KnownColumn {
  std::string_view name;
  Oid type;
};
// Which every event has.
constexpr KnownColumn kKnown[] = {
    {"time", TIMESTAMPTZOID}, {"epoch", INT8OID},   {"dc", TEXTOID},     {"cell", TEXTOID},
    {"type", TEXTOID},        {"subtype", TEXTOID}, {"event", JSONBOID},
};

const KnownColumn* FindKnown(std::string_view name) {
  for (const KnownColumn& known : kKnown) {
    if (known.name == name) return &known;
  }
  return nullptr;
}

const char* CastTo(Oid type) {
  switch (type) {
    case INT2OID:
    case INT4OID:
    case INT8OID:
      return "::int8";
    case FLOAT4OID:
    case FLOAT8OID:
    case NUMERICOID:
      return "::float8";
    case BOOLOID:
      return "::bool";
    case TIMESTAMPTZOID:
    case TIMESTAMPOID:
      return "::timestamptz";
    case DATEOID:
      return "::date";
    case JSONOID:
    case JSONBOID:
      return "";
    default:
      return "::text";
  }
}

void AppendQuoted(StringInfo sql, char c) {
  if (c == '"') appendStringInfoChar(sql, '"');
  appendStringInfoChar(sql, c);
}

// `path`: tuning."wall.clock"; each part is exact, with and without quotes.
void AppendPath(StringInfo sql, const char* path) {
  while (*path != '\0') {
    appendStringInfoString(sql, ".\"");
    const bool is_quoted = *path == '"';
    if (is_quoted) ++path;
    for (; *path != '\0' && (is_quoted || *path != '.'); ++path) {
      if (is_quoted && *path == '"') {
        ++path;
        if (*path != '"') break;
      }
      AppendQuoted(sql, *path);
    }
    appendStringInfoChar(sql, '"');
    if (*path == '.') ++path;
  }
}

bool IsKnown(Oid table, AttrNumber column, std::string_view name) {
  return column > 0 && OptionsOfTable(table).view == nullptr &&
         FieldOfColumn(table, column) == nullptr && get_attname(table, column, false) == name &&
         get_atttype(table, column) == FindKnown(name)->type;
}

}  // namespace

void AppendName(StringInfo sql, const char* name) {
  appendStringInfoChar(sql, '"');
  for (; *name != '\0'; ++name) AppendQuoted(sql, *name);
  appendStringInfoChar(sql, '"');
}

void AppendColumn(StringInfo sql, Oid table, AttrNumber column) {
  Oid type = InvalidOid;
  int32 modifier = 0;
  Oid collation = InvalidOid;
  get_atttypetypmodcoll(table, column, &type, &modifier, &collation);
  const char* name = get_attname(table, column, false);
  const char* field = FieldOfColumn(table, column);
  if (OptionsOfTable(table).view != nullptr) {
    AppendName(sql, field == nullptr ? name : field);
    // Conditions on its times say which of its hours are read, if they are bare.
    if (type != TIMESTAMPTZOID) appendStringInfoString(sql, CastTo(type));
    return;
  }
  const KnownColumn* known = field == nullptr ? FindKnown(name) : nullptr;
  if (known != nullptr) {
    appendStringInfoString(sql, name);
    if (known->type != type) appendStringInfoString(sql, CastTo(type));
    return;
  }
  const char* path = field == nullptr ? quote_identifier(name) : field;
  if (carillon::sql::IsLogColumnName(path)) {
    appendStringInfoString(sql, path);
  } else {
    appendStringInfoString(sql, "\"event\"");
    AppendPath(sql, path);
  }
  appendStringInfoString(sql, CastTo(type));
}

bool IsTime(Oid table, AttrNumber column) {
  return IsKnown(table, column, "time");
}

bool IsEvent(Oid table, AttrNumber column) {
  return IsKnown(table, column, "event");
}

}  // namespace carillon::postgres
