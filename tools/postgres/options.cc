#include "tools/postgres/options.h"

#include <string_view>

#include "tools/postgres/login.h"

namespace carillon::postgres {
namespace {

constexpr char kDefaultNodes[] = "127.0.0.1:7481";

struct Option {
  std::string_view name;
  Oid catalog;  // where it may stand
};
constexpr Option kOptions[] = {
    {"nodes", ForeignServerRelationId}, {"bucket", ForeignServerRelationId},
    {"certs", ForeignServerRelationId}, {"session_mapping", ForeignServerRelationId},
    {"token", UserMappingRelationId},   {"token_file", UserMappingRelationId},
    {"user", UserMappingRelationId},    {"password_file", UserMappingRelationId},
    {"certs", UserMappingRelationId},   {"bucket", ForeignTableRelationId},
    {"type", ForeignTableRelationId},   {"view", ForeignTableRelationId},
    {"field", AttributeRelationId},     {"widened", AttributeRelationId},
};

const char* Find(List* options, std::string_view name) {
  ListCell* cell = nullptr;
  foreach (cell, options) {
    auto* option = static_cast<DefElem*>(lfirst(cell));
    if (name == option->defname) return defGetString(option);
  }
  return nullptr;
}

// Of HOST:PORT,HOST:PORT: they become a part of a URL.
bool AreNodes(std::string_view nodes) {
  return !nodes.empty() && nodes.find_first_not_of(
                               "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                               "0123456789.-_:[],") == std::string_view::npos;
}

void Check(const DefElem* option, Oid catalog) {
  const std::string_view name = option->defname;
  bool is_known = false;
  for (const Option& known : kOptions) {
    is_known = is_known || (known.name == name && known.catalog == catalog);
  }
  if (!is_known) {
    ereport(ERROR, errcode(ERRCODE_FDW_INVALID_OPTION_NAME),
            errmsg("invalid option \"%s\"", option->defname),
            errhint("Valid options are nodes, bucket, certs, and session_mapping for a server; "
                    "token, token_file, user, password_file, and certs for a user mapping; "
                    "bucket, type, and view for a table; and field and widened for a column."));
  }
  // A role may define its own mapping, and must not use the server's files or another role's.
  const bool names_file = name == "certs" || name.ends_with("_file");
  if (catalog == UserMappingRelationId && names_file && !superuser()) {
    ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
            errmsg("only a superuser may set \"%s\" in a user mapping", option->defname));
  }
  if (name == "session_mapping" || name == "widened") {
    defGetBoolean(const_cast<DefElem*>(option));  // or an error
  }
  if (name == "nodes" && !AreNodes(defGetString(const_cast<DefElem*>(option)))) {
    ereport(ERROR, errcode(ERRCODE_FDW_INVALID_ATTRIBUTE_VALUE),
            errmsg("option \"nodes\" must be a comma-separated list of HOST:PORT"));
  }
}

bool HasMapping(Oid server, Oid user) {
  const Datum of_server = ObjectIdGetDatum(server);
  return SearchSysCacheExists2(USERMAPPINGUSERSERVER, ObjectIdGetDatum(user), of_server) ||
         SearchSysCacheExists2(USERMAPPINGUSERSERVER, ObjectIdGetDatum(InvalidOid), of_server);
}

bool IsOn(List* options, std::string_view name) {
  ListCell* cell = nullptr;
  foreach (cell, options) {
    auto* option = static_cast<DefElem*>(lfirst(cell));
    if (name == option->defname) return defGetBoolean(option);
  }
  return false;
}

// NIL: there is no mapping.
List* MappingOptions(Oid server, Oid view_owner) {
  Oid user = OidIsValid(view_owner) && HasMapping(server, view_owner) ? view_owner : GetUserId();
  if (IsOn(GetForeignServer(server)->options, "session_mapping")) user = GetSessionUserId();
  return HasMapping(server, user) ? GetUserMapping(user, server)->options : NIL;
}

}  // namespace

TableOptions OptionsOfTable(Oid table) {
  ForeignTable* foreign = GetForeignTable(table);
  TableOptions options{.bucket = BucketOfServer(foreign->serverid)};
  if (const char* bucket = Find(foreign->options, "bucket")) options.bucket = bucket;
  options.type = Find(foreign->options, "type");
  options.view = Find(foreign->options, "view");
  return options;
}

NodeEndpoint DoorOfServer(Oid server, Oid view_owner) {
  if (const NodeEndpoint* login = SessionLogin()) return *login;
  List* options = GetForeignServer(server)->options;
  const auto text = [](const char* option) { return option == nullptr ? "" : option; };
  const char* nodes = Find(options, "nodes");
  List* login = MappingOptions(server, view_owner);
  const char* certs = Find(login, "certs");
  const char* user = Find(login, "user");
  return {.nodes = nodes == nullptr ? kDefaultNodes : nodes,
          .certs = text(certs == nullptr ? Find(options, "certs") : certs),
          .token = text(Find(login, "token")),
          .user = text(user),
          .secret_file = text(Find(login, user == nullptr ? "token_file" : "password_file"))};
}

const char* BucketOfServer(Oid server) {
  const char* bucket = Find(GetForeignServer(server)->options, "bucket");
  return bucket == nullptr ? "events" : bucket;
}

const char* FieldOfColumn(Oid table, AttrNumber column) {
  return Find(GetForeignColumnOptions(table, column), "field");
}

bool IsWidened(Oid table, AttrNumber column) {
  return IsOn(GetForeignColumnOptions(table, column), "widened");
}

extern "C" {
PG_FUNCTION_INFO_V1(carillon_validator);
Datum carillon_validator(PG_FUNCTION_ARGS) {
  ListCell* cell = nullptr;
  foreach (cell, untransformRelOptions(PG_GETARG_DATUM(0))) {
    Check(static_cast<DefElem*>(lfirst(cell)), PG_GETARG_OID(1));
  }
  PG_RETURN_VOID();
}
}

}  // namespace carillon::postgres
