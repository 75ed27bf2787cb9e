#pragma once

#include "carillon/v1/saved.pb.h"
#include "server/catalog/definitions.h"

// The calls of catalog.proto for saved queries, searches, charts, and boards. Nodes store these
// items but never run them, so an item does not prevent the removal of a bucket that it reads.
// Threads: any that may wait for the cluster.
namespace carillon {

inline constexpr std::size_t kMaxSavedItems = 500;        // of a cluster
inline constexpr std::size_t kMaxSavedItemsOfUser = 100;  // unless it is an admin of all buckets

Status SaveItem(const CatalogCall& call, const v1::SaveItemRequest& request,
                v1::SaveItemResponse* response);
Status ListSavedItems(const CatalogCall& call, const v1::ListSavedItemsRequest& request,
                      v1::ListSavedItemsResponse* response);
Status GetSavedItem(const CatalogCall& call, const v1::GetSavedItemRequest& request,
                    v1::GetSavedItemResponse* response);
Status RemoveSavedItem(const CatalogCall& call, const v1::RemoveSavedItemRequest& request,
                       v1::RemoveSavedItemResponse* response);

}  // namespace carillon
