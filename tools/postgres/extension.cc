#include "tools/postgres/login.h"
#include "tools/postgres/plan.h"
#include "tools/postgres/scan.h"
#include "tools/postgres/settings.h"

extern "C" {
PG_MODULE_MAGIC;

PGDLLEXPORT void _PG_init() {  // NOLINT(bugprone-reserved-identifier): so PostgreSQL wants it
  carillon::postgres::DefineSettings();
  carillon::postgres::CheckLoginsOfService();
}

PG_FUNCTION_INFO_V1(carillon_handler);
Datum carillon_handler(PG_FUNCTION_ARGS) {
  (void)fcinfo;
  FdwRoutine* routine = makeNode(FdwRoutine);
  routine->GetForeignRelSize = carillon::postgres::EstimateRows;
  routine->GetForeignPaths = carillon::postgres::AddScanPaths;
  routine->GetForeignPlan = carillon::postgres::MakeScan;
  routine->GetForeignUpperPaths = carillon::postgres::AddGroupPaths;
  routine->BeginForeignScan = carillon::postgres::BeginScan;
  routine->IterateForeignScan = carillon::postgres::NextRow;
  routine->ReScanForeignScan = carillon::postgres::ScanAgain;
  routine->EndForeignScan = carillon::postgres::EndScan;
  routine->ExplainForeignScan = carillon::postgres::ExplainScan;
  routine->IsForeignPathAsyncCapable = carillon::postgres::CanRunAtOnce;
  routine->ForeignAsyncRequest = carillon::postgres::RequestRow;
  routine->ForeignAsyncConfigureWait = carillon::postgres::AddWait;
  routine->ForeignAsyncNotify = carillon::postgres::HearOfRow;
  PG_RETURN_POINTER(routine);
}
}
