# Carillon: a distributed, time-bucketed event store.
# Each folder is one target and says in its CMakeLists.txt what it is for and what it may link.
cmake_minimum_required(VERSION 3.25)
project(carillon VERSION 0.2.0 LANGUAGES C CXX)

# A build without gRPC holds the pure core, the storage, the frames between nodes, and their tests:
# what the sanitizers run.
option(CARILLON_CORE_ONLY "build only what does not need gRPC" OFF)
option(CARILLON_FUZZ "build the fuzzers (needs clang)" OFF)
set(CARILLON_SANITIZE "" CACHE STRING "value of -fsanitize=, or empty")

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(CarillonSources)
if(NOT PROJECT_IS_TOP_LEVEL)
  include(CarillonClient)
  return()
endif()
include(CarillonTargets)
include(CarillonLibraries)

add_subdirectory(base)
add_subdirectory(proto)
add_subdirectory(net)
add_subdirectory(ring)
add_subdirectory(storage)
add_subdirectory(query)
add_subdirectory(feed)
if(NOT CARILLON_CORE_ONLY)
  add_subdirectory(client)
endif()
add_subdirectory(collector)
add_subdirectory(server)
add_subdirectory(tools)
if(NOT CARILLON_CORE_ONLY AND NOT CARILLON_SANITIZE)
  include(CarillonInstall)
endif()
enable_testing()
add_subdirectory(tests)
