#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/definitions.h"

// The calls of catalog.proto for groups and exports. Threads: any that may wait for the cluster.
namespace carillon {

extern const DefinitionKind kGroupKind;

Status CreateGroup(const CatalogCall& call, const v1::CreateGroupRequest& request,
                   v1::CreateGroupResponse* response);
Status ListGroups(const CatalogCall& call, const v1::ListGroupsRequest& request,
                  v1::ListGroupsResponse* response);
Status GetGroup(const CatalogCall& call, const v1::GetGroupRequest& request,
                v1::GetGroupResponse* response);
Status ResetGroup(const CatalogCall& call, const v1::ResetGroupRequest& request,
                  v1::ResetGroupResponse* response);
Status RemoveGroup(const CatalogCall& call, const v1::RemoveGroupRequest& request,
                   v1::RemoveGroupResponse* response);
Status OpenExport(const CatalogCall& call, const v1::OpenExportRequest& request,
                  v1::OpenExportResponse* response);

}  // namespace carillon
