# tools: the command line, the libraries behind `load` and `riak`, the benchmarks, and the
# PostgreSQL extension. They never link the server.
add_subdirectory(load)
add_subdirectory(riak)
add_subdirectory(carillon)
add_subdirectory(bench)
add_subdirectory(postgres)
