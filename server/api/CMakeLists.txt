# server/api: the gRPC side of a node: translation and validation only, and the accept loop.
carillon_library(api access login requests server_feed server_query members peer shell proto gRPC::grpc++ gRPC::grpc++_reflection)
