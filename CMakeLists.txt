# Carillon: a distributed, time-bucketed event store.
# Each folder is one target with the folder's name: server/node is server_node. Its CMakeLists.txt
# says what it is for and what it may link.
cmake_minimum_required(VERSION 4.4)
project(carillon VERSION 0.11.0 LANGUAGES C CXX)

option(CARILLON_TESTS "configure the tests and benchmarks" OFF)
option(CARILLON_FUZZ "instrument the code for the fuzzers (needs clang)" OFF)
set(CARILLON_SANITIZE "" CACHE STRING "value of -fsanitize=, or empty")

set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the scan reads each source twice
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(CarillonSources)
if(NOT PROJECT_IS_TOP_LEVEL)
  include(CarillonClient)
  return()
endif()
include(CarillonLibraries)
include(CarillonPgQuery)
include(CarillonTargets)

add_subdirectory(base)
add_subdirectory(proto)
add_subdirectory(net)
add_subdirectory(ring)
add_subdirectory(storage)
add_subdirectory(query)
add_subdirectory(client)
add_subdirectory(feed)
add_subdirectory(server)
add_subdirectory(collector)
add_subdirectory(tools)
if(CMAKE_BUILD_TYPE STREQUAL "Quick")
  install(CODE [[message(FATAL_ERROR "The quick build is slow, and is not installed. "
    "Build and install the preset `release` instead.")]] ALL_COMPONENTS)
elseif(NOT CARILLON_SANITIZE)
  include(CarillonInstall)
endif()
if(CARILLON_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
