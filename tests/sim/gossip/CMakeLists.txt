# tests/sim/gossip: up to 1,024 members on a simulated network, in one thread, from a seed.
# `gossip_table` measures what docs/MEASUREMENTS.md tells; it is not part of the tests.
add_library(tests_sim_gossip STATIC gossip_sim.cc gossip_world.cc)
carillon_join(tests_sim_gossip)
target_link_libraries(tests_sim_gossip PUBLIC ring)
carillon_touches_events(tests_sim_gossip)
add_executable(gossip_table EXCLUDE_FROM_ALL gossip_table.cc)
target_link_libraries(gossip_table PRIVATE tests_sim_gossip)
