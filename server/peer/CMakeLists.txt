# server/peer: how nodes ask one another: frames over TCP (docs/design/0007-frames-between-nodes.md).
carillon_library(server_shell net_frames)
