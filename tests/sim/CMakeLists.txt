# tests/sim: simulated disks, networks, and clocks under the code that ships.
add_subdirectory(support)
add_subdirectory(gossip)
add_subdirectory(scenario)

carillon_test(sim_test sim FOLDERS . LINK tests_sim_scenario tests_sim_gossip)
# Half of its tests each, so that a second core helps.
carillon_test_run(sim_test_2 sim_test sim)
set_tests_properties(sim_test sim_test_2 PROPERTIES TIMEOUT 3600)
set_tests_properties(sim_test PROPERTIES ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=0")
set_tests_properties(sim_test_2 PROPERTIES ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=1")
