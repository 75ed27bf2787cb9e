# tests/sim/support: a simulated disk, index, and clock; unit tests use them too.
carillon_library(storage server_node)
carillon_touches_events(tests_sim_support)
