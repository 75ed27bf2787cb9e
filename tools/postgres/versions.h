#pragma once

#include "tools/postgres/pg.h"

// The calls that differ between PostgreSQL 15, 16, 17, and 18.
namespace carillon::postgres {

struct PathEstimate {
  double rows = 0;
  Cost startup = 0;
  Cost total = 0;
};

// A path that scans the foreign table `relation`, and returns its rows in the order `keys`.
inline Path* NewScanPath(PlannerInfo* root, RelOptInfo* relation, const PathEstimate& estimate,
                         List* keys) {
  const auto [rows, startup, total] = estimate;
  Relids outer = relation->lateral_relids;
#if PG_MAJORVERSION_NUM >= 18
  ForeignPath* path = create_foreignscan_path(root, relation, nullptr, rows, 0, startup, total,
                                              keys, outer, nullptr, NIL, NIL);
#elif PG_MAJORVERSION_NUM == 17
  ForeignPath* path = create_foreignscan_path(root, relation, nullptr, rows, startup, total, keys,
                                              outer, nullptr, NIL, NIL);
#else
  ForeignPath* path = create_foreignscan_path(root, relation, nullptr, rows, startup, total, keys,
                                              outer, nullptr, NIL);
#endif
  return &path->path;
}

// A path that returns the groups of `relation`, in no order.
inline Path* NewGroupPath(PlannerInfo* root, RelOptInfo* relation, PathTarget* target,
                          const PathEstimate& estimate) {
  const auto [rows, startup, total] = estimate;
#if PG_MAJORVERSION_NUM >= 18
  ForeignPath* path = create_foreign_upper_path(root, relation, target, rows, 0, startup, total,
                                                NIL, nullptr, NIL, NIL);
#elif PG_MAJORVERSION_NUM == 17
  ForeignPath* path = create_foreign_upper_path(root, relation, target, rows, startup, total, NIL,
                                                nullptr, NIL, NIL);
#else
  ForeignPath* path =
      create_foreign_upper_path(root, relation, target, rows, startup, total, NIL, nullptr, NIL);
#endif
  return &path->path;
}

inline bool IsDescending(const PathKey* key) {
#if PG_MAJORVERSION_NUM >= 18
  return key->pk_cmptype == COMPARE_GT;
#else
  return key->pk_strategy == BTGreaterStrategyNumber;
#endif
}

// InvalidOid: the table is not read through a view. A grouped scan has one table, too.
inline Oid ViewOwnerOf(const ForeignScanState* node) {
  const auto* plan = reinterpret_cast<const ForeignScan*>(node->ss.ps.plan);
#if PG_MAJORVERSION_NUM >= 16
  return plan->checkAsUser;
#else
  const auto table = static_cast<Index>(bms_next_member(plan->fs_relids, -1));
  return exec_rt_fetch(table, node->ss.ps.state)->checkAsUser;
#endif
}

// Requires: `collation` is valid.
inline bool SortsAsC(Oid collation) {
#if PG_MAJORVERSION_NUM >= 18
  return pg_newlocale_from_collation(collation)->collate_is_c;
#else
  return lc_collate_is_c(collation);
#endif
}

// Whether the database's locale is the C library's, and neither ICU's nor a built-in one.
inline bool HasLocaleOfLibc() {
#if PG_MAJORVERSION_NUM >= 18
  return pg_newlocale_from_collation(DEFAULT_COLLATION_OID)->provider == COLLPROVIDER_LIBC;
#else
  return default_locale.provider == COLLPROVIDER_LIBC;
#endif
}

}  // namespace carillon::postgres
