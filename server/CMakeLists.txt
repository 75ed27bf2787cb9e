# server: carillond. node/ decides (pure), shell/ acts (threads, disk), peer/, api/, and http/ translate.
add_subdirectory(node)
add_subdirectory(access)
add_subdirectory(shell)
add_subdirectory(peer)
add_subdirectory(members)
add_subdirectory(local)
add_subdirectory(query)
add_subdirectory(catalog)
add_subdirectory(feed)
add_subdirectory(ingest)
add_subdirectory(api)
add_subdirectory(http)
carillon_program(carillond SOURCES main.cc absent_members.cc config.cc cluster_network.cc copy_monitor.cc
  descriptor_plan.cc node_certificates.cc node_checks.cc node_signals.cc node_status.cc cluster_formation.cc node_stop.cc start_warnings.cc
  restart_record.cc start_wait.cc writer_monitor.cc
  LINK server_api server_http CLI11::CLI11)
carillon_compile_quickly(carillond)
carillon_reads_protos(carillond)
