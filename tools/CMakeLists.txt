# tools: the command line and the PostgreSQL extension. They never link the server.
add_subdirectory(carillon)
add_subdirectory(postgres)
