#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/definitions.h"

// The calls of catalog.proto for views. Threads: any that may wait for the cluster.
namespace carillon {

extern const DefinitionKind kViewKind;

Status CreateView(const CatalogCall& call, const v1::CreateViewRequest& request,
                  v1::CreateViewResponse* response);
Status ListViews(const CatalogCall& call, const v1::ListViewsRequest& request,
                 v1::ListViewsResponse* response);
Status GetView(const CatalogCall& call, const v1::GetViewRequest& request,
               v1::GetViewResponse* response);
Status RemoveView(const CatalogCall& call, const v1::RemoveViewRequest& request,
                  v1::RemoveViewResponse* response);

// Returns the warnings that ListViews reports for the views that read `bucket` or store their rows
// in it. Returns none if the views cannot be listed now.
std::vector<std::string> ViewWarningsOf(const CatalogCall& call, const std::string& bucket);
// Whether this ttl is so short (under two hours) that a view over the bucket, or stored in it, may
// lose rows, because a view stores only whole hours. Pure.
bool IsTooShortForViews(std::uint64_t ttl_seconds);

}  // namespace carillon
