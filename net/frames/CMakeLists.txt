# net/frames: messages on TCP connections without a protocol's overhead, between nodes and from clients
# that know the ring (docs/design/0007-frames-between-nodes.md).
carillon_library(net_tls Boost::headers)
