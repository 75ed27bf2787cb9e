#pragma once

#include "tools/postgres/pg.h"

// The callbacks of the foreign data wrapper that PostgreSQL's executor calls.
namespace carillon::postgres {

void BeginScan(ForeignScanState* node, int flags);
TupleTableSlot* NextRow(ForeignScanState* node);
void ScanAgain(ForeignScanState* node);
void EndScan(ForeignScanState* node);
void ExplainScan(ForeignScanState* node, ExplainState* explain);

// For asynchronous scans, which run concurrently under UNION ALL.
bool CanRunAtOnce(ForeignPath* path);
void RequestRow(AsyncRequest* request);
void AddWait(AsyncRequest* request);
void HearOfRow(AsyncRequest* request);

}  // namespace carillon::postgres
