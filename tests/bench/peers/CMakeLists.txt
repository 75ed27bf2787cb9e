# tests/bench/peers: Carillon beside other servers (docs/MEASUREMENTS.md, "Beside other servers"). Not part of the
# build: `ninja -C build/release carillond peers_bench`. PostgreSQL only where libpq-dev is there.
pkg_check_modules(libpq QUIET IMPORTED_TARGET libpq)
add_executable(peers_bench EXCLUDE_FROM_ALL main.cc report.cc workloads.cc server_process.cc
  tcp_stream.cc carillon_peer.cc redis_peer.cc nats_peer.cc nginx_peer.cc)
target_link_libraries(peers_bench PRIVATE tools_bench tools_carillon)
if(libpq_FOUND)
  target_sources(peers_bench PRIVATE postgres_peer.cc)
  target_link_libraries(peers_bench PRIVATE PkgConfig::libpq)
else()
  target_sources(peers_bench PRIVATE no_postgres_peer.cc)
endif()
