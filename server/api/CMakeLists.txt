# server/api: the gRPC side of a node: translation and validation only, and the accept loop.
carillon_library(base_ingest server_catalog server_feed server_ingest server_members server_peer)
carillon_reads_protos(server_api)
