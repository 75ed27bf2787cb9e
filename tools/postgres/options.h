#pragma once

#include "tools/postgres/rows/node_endpoint.h"

#include "tools/postgres/pg.h"

// What CREATE SERVER, CREATE FOREIGN TABLE, and their columns say (OPTIONS).
namespace carillon::postgres {

struct TableOptions {
  const char* bucket = nullptr;
  const char* type = nullptr;  // of the events; nullptr: all
  const char* view = nullptr;  // of `carillon view`, whose rows these are, instead of events
};

TableOptions OptionsOfTable(Oid table);
// With the login of a user mapping, if there is one: that of `view_owner`, or else of the current
// user. A server with `session_mapping` uses only that of the session's user.
NodeEndpoint DoorOfServer(Oid server, Oid view_owner = InvalidOid);
const char* BucketOfServer(Oid server);
// Where in an event a column's value stands, as SQL writes it: "tuning"."wallclock". nullptr: the
// column is one that every event has, or a field of its name.
const char* FieldOfColumn(Oid table, AttrNumber column);

}  // namespace carillon::postgres
