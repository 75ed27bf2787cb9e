#pragma once

#include "server/query/query_service.h"

namespace carillon {

// Answers a statement with several stages (query/stages/stages.h) on the calling thread. Each
// source is a QueryRun of its own, with its check of rights. All share now(), the limit of memory,
// and `cancelled`. The answer is partial if a source is, and complete as far as all are.
//
// Errors: as of QueryService::Ask. FAILED_PRECONDITION: the upgrade of the cluster is not finished,
// so other nodes may not understand the sources.
StatusOr<QueryAnswer> AnswerInStages(const NodeContext& parts, const QueryRequest& request,
                                     const CancelFlag& cancelled,
                                     const QueryService::Progress& progress);

// The types of the default bucket that `name` stands for in FROM; nullopt: none. `types`: one a
// row.
std::optional<sql::TypeTable> TypeTableOf(const std::string& name, const sql::Result& types);

}  // namespace carillon
