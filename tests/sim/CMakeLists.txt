# tests/sim: simulated disks, networks, and clocks under the code that ships.
add_subdirectory(support)
add_subdirectory(gossip)
add_subdirectory(scenario)

carillon_sources(sources .)
carillon_test(sim_test sim SOURCES ${sources} LINK tests_sim_scenario tests_sim_gossip)
carillon_split_test(sim_test sim)
set_tests_properties(sim_test sim_test_2 PROPERTIES TIMEOUT 3600)
