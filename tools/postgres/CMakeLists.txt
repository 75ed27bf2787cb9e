# tools/postgres: events as tables of PostgreSQL, and what `carillon psql` runs. Not part of the
# default build: the target carillon_postgres needs the packages of `tools/setup postgres`.

# What knows nothing of PostgreSQL: questions to nodes, and their answers.
file(GLOB rows CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/rows/*.cc)
add_library(tools_postgres_rows STATIC EXCLUDE_FROM_ALL ${rows})
carillon_join(tools_postgres_rows)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  # simdjson's quick way of reading needs it; every x86-64 since 2010 has it.
  set_source_files_properties(rows/cells.cc PROPERTIES COMPILE_OPTIONS -mpclmul)
endif()
target_link_libraries(tools_postgres_rows PUBLIC carillon_options PkgConfig::curl simdjson::simdjson
  fmt::fmt)

# Debian's and Red Hat's places come first. Of each version, the first installation counts.
set(CARILLON_PG_CONFIG "" CACHE STRING "the pg_config of further installations of PostgreSQL")
file(GLOB installed /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config)
find_program(on_path pg_config NO_CACHE)
set(majors)
foreach(pg_config ${installed} ${CARILLON_PG_CONFIG} ${on_path})
  execute_process(COMMAND ${pg_config} --version --includedir-server --bindir --pkglibdir --sharedir
    OUTPUT_VARIABLE lines ERROR_QUIET)
  if(NOT lines MATCHES "^PostgreSQL (1[5-8])[^\n]*\n(.*)\n(.*)\n(.*)\n(.*)\n$")
    continue()
  endif()
  set(major ${CMAKE_MATCH_1})
  if(EXISTS ${CMAKE_MATCH_2}/postgres.h AND NOT major IN_LIST majors)
    list(APPEND majors ${major})
    set(headers_${major} ${CMAKE_MATCH_2})
    set(programs_${major} ${CMAKE_MATCH_3})
    set(libraries_${major} ${CMAKE_MATCH_4})
    set(shared_${major} ${CMAKE_MATCH_5})
  endif()
endforeach()
set(folder ${CMAKE_BINARY_DIR}/postgres)
if(NOT majors OR CMAKE_CROSSCOMPILING)
  file(REMOVE ${folder}/versions)
  return()
endif()
list(SORT majors ORDER DESCENDING)

# libpg_query has functions of PostgreSQL's names, so of query/ only what does not need it.
set(shared base/check.cc base/coding.cc base/hash.cc base/loopback.cc
  base/process/large_vector.cc base/text/json_escapes.cc
  base/text/json_writer.cc base/text/utf8.cc base/time/event_time.cc query/aggregates/sketches.cc
  query/events/field_survey.cc query/values/hash_set.cc query/values/value.cc)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/)
add_library(tools_postgres_shared OBJECT EXCLUDE_FROM_ALL ${shared})
target_include_directories(tools_postgres_shared SYSTEM PRIVATE ${UTFCPP_HEADERS})
target_link_libraries(tools_postgres_shared PUBLIC tools_postgres_rows absl::flat_hash_set
  PkgConfig::xxhash)

# One library for each version. The file `versions` tells private-server where they are.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
set(of_package COMPONENT postgresql EXCLUDE_FROM_ALL)
set(modules)
set(versions)
foreach(major ${majors})
  set(module carillon_fdw_${major})
  add_library(${module} MODULE EXCLUDE_FROM_ALL ${sources})
  target_include_directories(${module} SYSTEM PRIVATE ${headers_${major}})
  target_link_libraries(${module} PRIVATE tools_postgres_shared)
  set_target_properties(${module} PROPERTIES PREFIX "" OUTPUT_NAME carillon
    LIBRARY_OUTPUT_DIRECTORY ${folder}/${major})
  install(TARGETS ${module} LIBRARY DESTINATION ${libraries_${major}} ${of_package})
  install(FILES carillon.control carillon--1.0.sql carillon--1.0--1.2.sql
    DESTINATION ${shared_${major}}/extension ${of_package})
  install(FILES carillon--1.0--1.2.sql RENAME carillon--1.1--1.2.sql
    DESTINATION ${shared_${major}}/extension ${of_package})
  list(APPEND modules ${module})
  string(APPEND versions "${major}:${programs_${major}}:${libraries_${major}}\n")
endforeach()
file(CONFIGURE OUTPUT ${folder}/versions CONTENT "${versions}")
add_custom_target(carillon_fdw DEPENDS ${modules})
set_target_properties(carillon_fdw PROPERTIES POSTGRES_VERSIONS "${majors}")

set(scripts private-server admit-user)
set(files carillon--1.0.sql carillon--1.0--1.2.sql private.sql service.sh service.sql user.sql)
install(PROGRAMS ${scripts} DESTINATION share/carillon-postgresql ${of_package})
install(FILES ${files} ${folder}/versions DESTINATION share/carillon-postgresql ${of_package})

set(paths ${scripts} ${files})
list(TRANSFORM paths PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
if(NOT CARILLON_SANITIZE)  # PostgreSQL cannot load a library that needs a sanitizer
  set(prepare COMMAND ${folder}/private-server prepare ${folder}/data)
endif()
add_custom_command(OUTPUT ${folder}/prepared
  COMMAND ${CMAKE_COMMAND} -E copy ${paths} ${folder}
  ${prepare}
  COMMAND ${CMAKE_COMMAND} -E touch ${folder}/prepared
  DEPENDS ${modules} ${paths} ${folder}/versions)
add_custom_target(carillon_postgres DEPENDS ${folder}/prepared)
