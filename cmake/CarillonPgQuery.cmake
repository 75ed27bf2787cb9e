# PG_QUERY: the system's libpg_query, or else a target that builds it from a pinned source archive.
# The environment variable CARILLON_PG_QUERY_ARCHIVE names a local copy, which replaces the download.
include(CheckIncludeFileCXX)
find_library(PG_QUERY pg_query)
if(PG_QUERY)  # a compiler of conda-forge does not see the system's header
  check_include_file_cxx(pg_query.h CARILLON_HAS_PG_QUERY_HEADER)
  if(CARILLON_HAS_PG_QUERY_HEADER)
    return()
  endif()
endif()

block()
  set(version 17-6.1.0)
  set(sha256 a3dc0e4084a23da35128d4e9809ff27241c29a44fde74ba40a378b33d2cdefe2)
  set(url https://github.com/pganalyze/libpg_query/archive/refs/tags/${version}.tar.gz)
  set(source ${PROJECT_BINARY_DIR}/libpg_query-${version})

  if(NOT EXISTS ${source})
    set(work ${source}.partial)
    file(REMOVE_RECURSE ${work})
    set(archive "$ENV{CARILLON_PG_QUERY_ARCHIVE}")
    if(NOT archive)
      set(archive ${work}/${version}.tar.gz)
      message(STATUS "Downloading ${url}")
      file(DOWNLOAD ${url} ${archive} TLS_VERIFY ON INACTIVITY_TIMEOUT 60 STATUS status)
      list(POP_FRONT status code)
      if(NOT code EQUAL 0)
        message(FATAL_ERROR "Cannot download ${url}: ${status}. Copy that file to this machine, "
          "and set the environment variable CARILLON_PG_QUERY_ARCHIVE to its path.")
      endif()
    elseif(NOT EXISTS ${archive})
      message(FATAL_ERROR "CARILLON_PG_QUERY_ARCHIVE names ${archive}, which does not exist.")
    endif()
    file(SHA256 ${archive} actual)
    if(NOT actual STREQUAL sha256)
      message(FATAL_ERROR "${archive} is not the source of libpg_query ${version}: its SHA-256 is "
        "${actual} instead of ${sha256}. The source is at ${url}.")
    endif()
    file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${work})
    file(RENAME ${work}/libpg_query-${version} ${source})
    file(REMOVE_RECURSE ${work})
  endif()

  # Only the parser and the scanner. The other parts bring a second xxHash.
  set(patterns src/pg_query.c src/pg_query_parse.c src/pg_query_scan.c src/pg_query_outfuncs_*.c
    src/postgres/*.c protobuf/*.c vendor/protobuf-c/*.c)
  list(TRANSFORM patterns PREPEND ${source}/)
  file(GLOB sources ${patterns})
  add_library(pg_query_from_source STATIC EXCLUDE_FROM_ALL ${sources})
  set_target_properties(pg_query_from_source PROPERTIES C_STANDARD 11 POSITION_INDEPENDENT_CODE ON)
  target_compile_options(pg_query_from_source PRIVATE -w -fno-strict-aliasing -fwrapv)
  target_include_directories(pg_query_from_source
    PRIVATE ${source} ${source}/vendor ${source}/src/include ${source}/src/postgres/include)
  target_include_directories(pg_query_from_source SYSTEM INTERFACE ${source})
  target_link_libraries(pg_query_from_source PRIVATE Threads::Threads)
endblock()
set(PG_QUERY pg_query_from_source)
