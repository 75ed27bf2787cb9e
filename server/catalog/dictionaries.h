#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/catalog_host.h"

// The catalog's calls for compression dictionaries. catalog.proto has their meaning and errors, and
// feed/dictionaries.h their rules. Threads: any, at once; each waits for the cluster.
namespace carillon {

Status ListDictionaries(const CatalogCall& call, const v1::ListDictionariesRequest& request,
                        v1::ListDictionariesResponse* response);
Status ReplaceDictionaries(const CatalogCall& call, const v1::ReplaceDictionariesRequest& request,
                           v1::ReplaceDictionariesResponse* response);
Status RemoveDictionaries(const CatalogCall& call, const v1::RemoveDictionariesRequest& request,
                          v1::RemoveDictionariesResponse* response);

}  // namespace carillon
