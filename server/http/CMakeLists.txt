# server/http: the REST side of a node: translation and validation only.
carillon_library(http requests server_query members shell follow crunch Boost::headers
  simdjson::simdjson tomlplusplus::tomlplusplus)

# The dashboard's files are part of the program.
file(GLOB_RECURSE web_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/server/web/*)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_web.py)
set(join ${PROJECT_SOURCE_DIR}/cmake/join_web.py)
add_custom_command(OUTPUT web_files.cc DEPENDS ${embed} ${join} ${web_files}
  COMMAND ${Python3_EXECUTABLE} ${embed} web_files.cc ${PROJECT_SOURCE_DIR}/server/web)
target_sources(http PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/web_files.cc)
