# server/members: what each member of the cluster reports about itself.
carillon_library(server_shell net_frames simdjson::simdjson)
carillon_compile_quickly(server_members)
