#pragma once

#include <string>
#include <vector>

#include "feed/services/exports/table_columns.h"
#include "tools/carillon/outcome.h"
#include "tools/carillon/session.h"

// The parts of `carillon export` that apply only to exports as tables. In all functions, `types`
// has event types separated by commas, such as "web,api"; empty means all types.
namespace carillon {

// Proposes the columns of an exported table. It samples the newest events of each frequent type in
// `seconds`, or in the whole bucket if that range is empty. In a range of up to 5 million events,
// it adds the fields that only other events have. A field becomes an integer column only if none of
// its values in that range has a fraction. FAILED_PRECONDITION: there are no events.
StatusOr<std::vector<ExportColumn>> ProposeColumnsOfBucket(Client* client,
                                                           const std::string& bucket,
                                                           const std::string& types,
                                                           const EpochRange& seconds);
// Implements --propose-columns: prints the columns that a new table would get.
Outcome PrintProposedColumns(Session* session, const std::string& types, const EpochRange& seconds);
// Implements --schema-for: prints the SQL that defines the exported table in the query engine
// `engine`. It needs no cluster.
Outcome PrintTableSql(Session* session, Destination* destination, const std::string& types,
                      const std::string& engine);

}  // namespace carillon
