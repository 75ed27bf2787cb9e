#include "tools/postgres/columns.h"

#include <string_view>

#include "query/events/log_column_names.h"
#include "tools/postgres/options.h"
#include "tools/postgres/settings.h"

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

// No cast rounds: the nodes' float8 keeps integers exact, and 5 is not the string of a boolean.
const char* CastTo(Oid type) {
  switch (type) {
    case INT2OID:
    case INT4OID:
    case INT8OID:
    case FLOAT4OID:
    case FLOAT8OID:
    case NUMERICOID:
      return "::float8";
    case BOOLOID:
      return "::text::bool";
    case TIMESTAMPTZOID:
    case TIMESTAMPOID:
    case DATEOID:
      return "::timestamptz";
    case JSONOID:
    case JSONBOID:
      return "";
    default:
      return "::text";
  }
}

void AppendQuoted(StringInfo sql, char c, char quote = '"') {
  if (c == quote) appendStringInfoChar(sql, quote);
  appendStringInfoChar(sql, c);
}

// `path`: tuning."wall.clock"; each part is exact, with and without quotes.
void AppendPath(StringInfo sql, const char* path) {
  // An identifier cannot be empty, so such a path takes arrows.
  const bool has_empty_name = strstr(psprintf(".%s.", path), ".\"\".") != nullptr;
  const char quote = has_empty_name ? '\'' : '"';
  appendStringInfoString(sql, has_empty_name ? "(\"event\"" : "\"event\"");
  while (*path != '\0') {
    appendStringInfo(sql, "%s%c", has_empty_name ? "->" : ".", quote);
    const bool is_quoted = *path == '"';
    if (is_quoted) ++path;
    for (; *path != '\0' && (is_quoted || *path != '.'); ++path) {
      if (is_quoted && *path == '"') {
        ++path;
        if (*path != '"') break;
      }
      AppendQuoted(sql, *path, quote);
    }
    appendStringInfoChar(sql, quote);
    if (*path == '.') ++path;
  }
  if (has_empty_name) appendStringInfoChar(sql, ')');
}

// Casts the field that `sql` has from `start` on. A cast turns "007" and true into numbers without
// a warning, so a strict query lets arithmetic test the type first.
void AppendCastOfField(StringInfo sql, int start, Oid type) {
  if (IsStrict() && std::string_view(CastTo(type)) == CastTo(FLOAT8OID)) {
    const char* field = pstrdup(sql->data + start);
    sql->len = start;
    appendStringInfo(sql, "(CASE WHEN %s * 1 IS NOT NULL THEN %s END)", field, field);
  }
  appendStringInfoString(sql, CastTo(type));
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
  const int start = sql->len;
  if (OptionsOfTable(table).view != nullptr) {
    AppendName(sql, field == nullptr ? name : field);
    // Conditions on its times say which of its hours are read, if they are bare.
    if (type != TIMESTAMPTZOID) AppendCastOfField(sql, start, type);
    return;
  }
  const KnownColumn* known = field == nullptr ? FindKnown(name) : nullptr;
  if (known != nullptr) {
    appendStringInfoString(sql, name);
    if (known->type != type) appendStringInfoString(sql, type == DATEOID ? "::date" : CastTo(type));
    return;
  }
  const char* path = field == nullptr ? quote_identifier(name) : field;
  if (carillon::sql::IsLogColumnName(path)) {
    appendStringInfoString(sql, path);
  } else {
    AppendPath(sql, path);
  }
  AppendCastOfField(sql, start, type);
}

bool IsTime(Oid table, AttrNumber column) {
  return IsKnown(table, column, "time");
}

bool IsEpoch(Oid table, AttrNumber column) {
  return IsKnown(table, column, "epoch");
}

bool IsEvent(Oid table, AttrNumber column) {
  return IsKnown(table, column, "event");
}

}  // namespace carillon::postgres
