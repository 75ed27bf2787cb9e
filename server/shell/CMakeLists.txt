# server/shell: turns the world into inputs and effects into calls; decides nothing. No gRPC here.
carillon_library(base_chunk server_access server_node storage prometheus-cpp::core)
