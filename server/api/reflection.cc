#include "server/api/reflection.h"

#include <set>
#include <string>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <grpcpp/support/method_handler.h>
#include <grpcpp/support/sync_stream.h>

#include "base/coding.h"
#include "proto/byte_buffer.h"
#include "proto/wire.h"
#include "proto/wire_reader.h"
#include "server/api/request_parser.h"
#include "server/api/status_codec.h"

// The field numbers are those of grpc/reflection/v1/reflection.proto.
namespace carillon {
namespace {

using ProtoFile = google::protobuf::FileDescriptor;

Bytes SizedField(unsigned number, std::string_view value) {
  Bytes bytes;
  PutVarint(&bytes, number << 3 | 2);
  PutString(&bytes, value);
  return bytes;
}

Bytes ReflectNotFound() {
  constexpr unsigned kErrorResponse = 7;
  Bytes error;
  PutVarint(&error, 1 << 3);
  PutVarint(&error, grpc::StatusCode::NOT_FOUND);
  return SizedField(kErrorResponse, error + SizedField(2, "no such file, symbol, or extension"));
}

Bytes FileWithImports(const ProtoFile* file, std::set<const ProtoFile*>* seen) {
  if (!seen->insert(file).second) return {};
  google::protobuf::FileDescriptorProto message;
  file->CopyTo(&message);
  Bytes files = SizedField(1, message.SerializeAsString());
  for (int i = 0; i < file->dependency_count(); ++i) {
    files += FileWithImports(file->dependency(i), seen);
  }
  return files;
}

Bytes ReflectFile(const ProtoFile* file) {
  constexpr unsigned kFileDescriptorResponse = 4;
  if (file == nullptr) return ReflectNotFound();
  std::set<const ProtoFile*> seen;
  return SizedField(kFileDescriptorResponse, FileWithImports(file, &seen));
}

// The protos have no extensions.
Bytes ReflectExtensions(const google::protobuf::Descriptor* type) {
  constexpr unsigned kExtensionNumbersResponse = 5;
  if (type == nullptr) return ReflectNotFound();
  return SizedField(kExtensionNumbersResponse, SizedField(1, type->full_name()));
}

Bytes ReflectServices() {
  constexpr unsigned kListServicesResponse = 6;
  Bytes list;
  for (const char* name :
       {"Account", "Catalog", "Cluster", "Events", "Feed", "Group", "Job", "Query", "User"}) {
    list += SizedField(1, SizedField(1, fmt::format("carillon.v1.{}Service", name)));
  }
  return SizedField(kListServicesResponse, list);
}

StatusOr<Bytes> Reflect(const grpc::ByteBuffer& buffer) {
  enum : unsigned { kHost = 1, kFile = 3, kSymbol = 4, kExtensionsOfType = 6, kListServices = 7 };
  ASSIGN_OR_RETURN(const Rope request, UnpackRequest(buffer));
  if (request.size() > wire::kMaxTextBytes) {
    return InvalidArgument("a reflection request has at most {} bytes", wire::kMaxTextBytes);
  }
  std::string host;
  std::string name;
  unsigned kind = 0;
  wire::Reader reader(request);
  while (reader.Next()) {
    if (reader.number() > kListServices || !reader.Is(reader.number(), wire::FieldKind::kSized)) {
      reader.Skip();
    } else if (reader.number() == kHost) {
      host = reader.Text("host");
    } else {
      kind = reader.number();
      name = reader.Text("name");
    }
  }
  RETURN_IF_ERROR(reader.status());
  const auto& pool = *google::protobuf::DescriptorPool::generated_pool();
  const Bytes echo = SizedField(kHost, host) + SizedField(2, request.Flatten());
  if (kind == kFile) return echo + ReflectFile(pool.FindFileByName(name));
  if (kind == kSymbol) return echo + ReflectFile(pool.FindFileContainingSymbol(name));
  if (kind == kExtensionsOfType) return echo + ReflectExtensions(pool.FindMessageTypeByName(name));
  return echo + (kind == kListServices ? ReflectServices() : ReflectNotFound());
}

class ReflectionService final : public grpc::Service {
 public:
  ReflectionService() {
    using Handler = grpc::internal::BidiStreamingHandler<Service, Buffer, Buffer>;
    for (const char* path : {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                             "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"}) {
      AddMethod(new grpc::internal::RpcServiceMethod(
          path, grpc::internal::RpcMethod::BIDI_STREAMING, new Handler(Serve, this)));
    }
  }

 private:
  using Buffer = grpc::ByteBuffer;

  static grpc::Status Serve(Service* /*self*/, grpc::ServerContext* /*context*/,
                            grpc::ServerReaderWriter<Buffer, Buffer>* stream) {
    for (Buffer request; stream->Read(&request);) {
      StatusOr<Bytes> response = Reflect(request);
      if (!response.ok()) return ToGrpc(response.status());
      if (!stream->Write(ToByteBuffer(Rope(*std::move(response))))) break;
    }
    return grpc::Status::OK;
  }
};

}  // namespace

std::unique_ptr<grpc::Service> MakeReflectionService() {
  return std::make_unique<ReflectionService>();
}

}  // namespace carillon
