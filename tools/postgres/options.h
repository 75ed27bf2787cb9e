#pragma once

#include "tools/postgres/rows/node_endpoint.h"

#include "tools/postgres/pg.h"

// The OPTIONS of CREATE SERVER, CREATE FOREIGN TABLE, and their columns.
namespace carillon::postgres {

struct TableOptions {
  const char* bucket = nullptr;
  const char* type = nullptr;  // of the events; nullptr: all
  const char* view = nullptr;  // the table has the rows of this `carillon view` instead of events
};

TableOptions OptionsOfTable(Oid table);
// Returns the node addresses of a foreign server, and the credentials from a user mapping, if any.
// It uses the mapping of `view_owner`, the owner of the PostgreSQL view being read, if that user
// has one, and otherwise that of the current user. If the server's option `session_mapping` is
// true, it uses only the mapping of the session user. In the service, the session's login replaces
// all of these.
NodeEndpoint DoorOfServer(Oid server, Oid view_owner = InvalidOid);
const char* BucketOfServer(Oid server);
// The column's `field` option: the path of its value in an event, as SQL, such as
// "tuning"."wallclock". nullptr: the option is not set, so the column is a built-in one such as
// `time`, or reads the field with the column's name.
const char* FieldOfColumn(Oid table, AttrNumber column);
// Whether a numeric column was a bigint, whose aggregates the nodes still compute.
bool IsWidened(Oid table, AttrNumber column);

}  // namespace carillon::postgres
