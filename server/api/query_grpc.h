#pragma once

#include "carillon/v1/query.grpc.pb.h"
#include "server/access/access_gate.h"
#include "server/api/bounded_service.h"
#include "server/api/reader_watch.h"
#include "server/query/query_service.h"
#include "server/shell/metrics.h"

namespace carillon {

// Serves carillon.v1.QueryService by forwarding its calls to QueryService. Threads: gRPC's.
class QueryGrpc final : public BoundedService<v1::QueryService> {
 public:
  // All arguments must outlive this object.
  QueryGrpc(QueryService* queries, Metrics* metrics, AccessGate* gate, ReaderWatch* readers)
      : queries_(queries), metrics_(metrics), gate_(gate), readers_(readers) {
    Register(&QueryGrpc::Query);
  }

  grpc::ServerWriteReactor<v1::QueryResponse>* Query(grpc::CallbackServerContext* context,
                                                     const v1::QueryRequest* request) override;

 private:
  QueryService* const queries_;
  Metrics* const metrics_;
  AccessGate* const gate_;
  ReaderWatch* const readers_;
};

}  // namespace carillon
