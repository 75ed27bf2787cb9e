#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/definitions.h"

// The calls of catalog.proto for hooks. Threads: any that may wait for the cluster.
namespace carillon {

extern const DefinitionKind kHookKind;

Status CreateHook(const CatalogCall& call, const v1::CreateHookRequest& request,
                  v1::CreateHookResponse* response);
Status ListHooks(const CatalogCall& call, const v1::ListHooksRequest& request,
                 v1::ListHooksResponse* response);
Status GetHook(const CatalogCall& call, const v1::GetHookRequest& request,
               v1::GetHookResponse* response);
Status ReplayHook(const CatalogCall& call, const v1::ReplayHookRequest& request,
                  v1::ReplayHookResponse* response);
Status RemoveHook(const CatalogCall& call, const v1::RemoveHookRequest& request,
                  v1::RemoveHookResponse* response);

}  // namespace carillon
