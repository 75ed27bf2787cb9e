#pragma once

#include "carillon/v1/events.grpc.pb.h"
#include "server/access/access_gate.h"
#include "server/api/bounded_service.h"
#include "server/api/reader_watch.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"
#include "server/shell/server_core.h"

namespace carillon {

class IngestService;

// carillon.v1.EventsService: translates, asks the node, translates back. The methods that carry
// chunk bytes are raw: the bytes go from the wire's slices to the disk, and back, without a copy.
// Threads: gRPC's.
using EventsServiceBase = v1::EventsService::WithRawCallbackMethod_PutChunk<
    v1::EventsService::WithRawCallbackMethod_PutChunks<
        v1::EventsService::WithCallbackMethod_CommitSecond<
            v1::EventsService::WithCallbackMethod_ListSeconds<
                v1::EventsService::WithRawCallbackMethod_GetChunk<
                    v1::EventsService::WithRawCallbackMethod_GetChunks<
                        v1::EventsService::WithRawCallbackMethod_ReadRange<
                            v1::EventsService::WithCallbackMethod_Claim<
                                v1::EventsService::WithCallbackMethod_PutSecond<
                                    v1::EventsService::WithCallbackMethod_DeleteWriter<
                                        v1::EventsService::Service>>>>>>>>>>;

class EventsService final : public BoundedService<v1::EventsService, EventsServiceBase> {
 public:
  // All outlive the service. Without `ingest`, PutSecond is UNIMPLEMENTED.
  EventsService(ServerCore* core, ReaderWatch* readers, IngestService* ingest)
      : node_(core->node()),
        metrics_(core->metrics()),
        gate_(core->gate()),
        clock_(&core->clock()),
        readers_(readers),
        ingest_(ingest) {
    Register(&EventsService::PutSecond);
    Register(&EventsService::DeleteWriter);
    Register(&EventsService::CommitSecond);
    Register(&EventsService::ListSeconds);
    Register(&EventsService::Claim);
  }

  grpc::ServerUnaryReactor* PutSecond(grpc::CallbackServerContext* context,
                                      const v1::PutSecondRequest* request,
                                      v1::PutSecondResponse* response) override;
  grpc::ServerUnaryReactor* DeleteWriter(grpc::CallbackServerContext* context,
                                         const v1::DeleteWriterRequest* request,
                                         v1::DeleteWriterResponse* response) override;
  grpc::ServerUnaryReactor* PutChunk(grpc::CallbackServerContext* context,
                                     const grpc::ByteBuffer* request,
                                     grpc::ByteBuffer* response) override;
  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* PutChunks(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* CommitSecond(grpc::CallbackServerContext* context,
                                         const v1::CommitSecondRequest* request,
                                         v1::CommitSecondResponse* response) override;
  grpc::ServerUnaryReactor* ListSeconds(grpc::CallbackServerContext* context,
                                        const v1::ListSecondsRequest* request,
                                        v1::ListSecondsResponse* response) override;
  grpc::ServerUnaryReactor* GetChunk(grpc::CallbackServerContext* context,
                                     const grpc::ByteBuffer* request,
                                     grpc::ByteBuffer* response) override;
  grpc::ServerWriteReactor<grpc::ByteBuffer>* GetChunks(grpc::CallbackServerContext* context,
                                                        const grpc::ByteBuffer* request) override;
  grpc::ServerWriteReactor<grpc::ByteBuffer>* ReadRange(grpc::CallbackServerContext* context,
                                                        const grpc::ByteBuffer* request) override;
  grpc::ServerUnaryReactor* Claim(grpc::CallbackServerContext* context,
                                  const v1::ClaimRequest* request,
                                  v1::ClaimResponse* response) override;

 private:
  NodeLoop* node_;
  Metrics* metrics_;
  AccessGate* gate_;
  const Clock* clock_;
  ReaderWatch* readers_;
  IngestService* ingest_;
};

}  // namespace carillon
