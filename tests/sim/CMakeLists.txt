# tests/sim: simulated disks, networks, and clocks under the code that ships.
add_subdirectory(support)
add_subdirectory(gossip)
add_subdirectory(scenario)

carillon_sources(sources .)
carillon_test(sim_test sim SOURCES ${sources} LINK tests_sim_scenario tests_sim_gossip)
carillon_touches_events(sim_test)
foreach(program sim_test carillon-sim)
  carillon_prefer_optimized(${program} tests_sim_scenario tests_sim_support server_node ring storage base)
endforeach()
carillon_split_test(sim_test sim)
set_tests_properties(sim_test sim_test_2 PROPERTIES TIMEOUT 3600)
