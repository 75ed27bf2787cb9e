#pragma once

#include "carillon/v1/alerts.pb.h"
#include "server/catalog/definitions.h"

// The calls of catalog.proto for alerts. Threads: any that may wait for the cluster.
namespace carillon {

extern const DefinitionKind kAlertKind;

Status CreateAlert(const CatalogCall& call, const v1::CreateAlertRequest& request,
                   v1::CreateAlertResponse* response);
Status ListAlerts(const CatalogCall& call, const v1::ListAlertsRequest& request,
                  v1::ListAlertsResponse* response);
Status GetAlert(const CatalogCall& call, const v1::GetAlertRequest& request,
                v1::GetAlertResponse* response);
Status TestAlert(const CatalogCall& call, const v1::TestAlertRequest& request,
                 v1::TestAlertResponse* response);
Status MuteAlert(const CatalogCall& call, const v1::MuteAlertRequest& request,
                 v1::MuteAlertResponse* response);
Status RemoveAlert(const CatalogCall& call, const v1::RemoveAlertRequest& request,
                   v1::RemoveAlertResponse* response);

// Returns a QueryCaller with which queries run under the permissions of the user who made `call`.
// `call` must outlive the QueryCaller.
QueryCaller QueryCallerOf(const CatalogCall& call);

// Whether an alert of `owner` may read `bucket`. An alert without an owner is from the time before
// the first user, when everybody was an admin. PERMISSION_DENIED says what the owner lacks.
Status CheckAlertOwner(const UserSection& users, const std::string& owner,
                       const std::string& bucket);

}  // namespace carillon
