# collector: carillon-collector, the edge between single events and committed seconds
# (docs/design/0006-collector.md).
add_subdirectory(dialects)
add_subdirectory(user_agent)
add_subdirectory(tenant)
add_subdirectory(copies)
add_subdirectory(pipeline)
add_subdirectory(tail)
add_subdirectory(host)
if(NOT CARILLON_CORE_ONLY)
  add_subdirectory(archive)
  add_subdirectory(edge)
  carillon_join(sources collector_config config.cc agent_config.cc peer_config.cc toml_table.cc
    command_line.cc)
  add_library(collector_config STATIC ${sources})
  carillon_compile_quickly(collector_config)
  target_link_libraries(collector_config PUBLIC tail tenant CLI11::CLI11 tomlplusplus::tomlplusplus)
  target_compile_definitions(collector_config PRIVATE CARILLON_VERSION="${PROJECT_VERSION}")
  carillon_join(sources collector_parts tenant_follower.cc quota_keeper.cc status_page.cc peer_turn.cc
    peer_news.cc chunk_client.cc collector_client.cc forward_client.cc ring_store.cc)
  add_library(collector_parts STATIC ${sources})
  target_link_libraries(collector_parts PUBLIC archive edge pipeline tenant storage client collector_config)
  carillon_join(sources carillon-collector main.cc collector.cc agent.cc archive_setup.cc dead_command.cc drain.cc
    local_source.cc pipeline_numbers.cc replica.cc ring_setup.cc user_agent_rules.cc)
  add_executable(carillon-collector ${sources})
  target_compile_definitions(carillon-collector PRIVATE CARILLON_VERSION="${PROJECT_VERSION}")
  target_link_libraries(carillon-collector PRIVATE collector_config collector_parts tail host client)
endif()
