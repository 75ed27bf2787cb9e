# Precompiled headers. Each set serves the targets that are optimized at its level.

# The headers that nearly every source reads. Precompiling them saves 2 s in each unit.
set(CARILLON_COMMON_HEADERS <algorithm> <array> <atomic> <chrono> <condition_variable> <deque>
  <functional> <map> <memory> <mutex> <optional> <set> <span> <string> <thread> <unordered_map>
  <variant> <vector> <absl/status/statusor.h> <fmt/format.h>)
set(CARILLON_RPC_HEADERS <google/protobuf/generated_message_reflection.h>
  <google/protobuf/map_entry.h> <google/protobuf/map_field_inl.h> <google/protobuf/message.h>
  <google/protobuf/wire_format.h> <grpcpp/grpcpp.h> <grpcpp/generic/generic_stub.h>)
get_target_property(protobuf_headers protobuf::libprotobuf INTERFACE_INCLUDE_DIRECTORIES)
find_file(map_field_inl google/protobuf/map_field_inl.h PATHS ${protobuf_headers}
  NO_DEFAULT_PATH NO_CACHE)
if(NOT map_field_inl)  # a current Protobuf has merged it into map_field.h
  list(TRANSFORM CARILLON_RPC_HEADERS REPLACE map_field_inl map_field)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Quick")
  list(APPEND CARILLON_COMMON_HEADERS <filesystem> <fstream> <future> <list> <unordered_set>
    <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h> <fmt/chrono.h> <fmt/ranges.h>
    <simdjson.h>)
  add_compile_definitions(SIMDJSON_THREADS_ENABLED=1)  # as the library's target defines it
endif()

# carillon_precompiled(NAME FLAG [headers...]): the common headers and these, compiled with FLAG.
function(carillon_precompiled name flag)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PRIVATE carillon_options absl::statusor fmt::fmt Threads::Threads)
  target_compile_options(${name} PRIVATE ${flag})
  target_precompile_headers(${name} PRIVATE ${CARILLON_COMMON_HEADERS} ${ARGN})
  # A precompiled header differs between checkouts, so ccache hashes this file instead. The headers
  # that a source includes itself are hashed with that source.
  set(sum ${CARILLON_COMMON_HEADERS} ${ARGN} ${absl_VERSION} ${fmt_VERSION} ${gRPC_VERSION}
    ${GTest_VERSION} ${Protobuf_VERSION} ${simdjson_VERSION})
  file(CONFIGURE OUTPUT CMakeFiles/${name}.dir/cmake_pch.hxx${CMAKE_PCH_EXTENSION}.sum
    CONTENT "${sum}")
endfunction()

# carillon_use_precompiled(TARGET NAME): only in the quick build, and with GCC in a unity build, so
# that the other builds notice a missing include.
function(carillon_use_precompiled target name)
  if(CMAKE_BUILD_TYPE STREQUAL "Quick" OR (CARILLON_JOIN AND CMAKE_CXX_COMPILER_ID STREQUAL GNU))
    set_target_properties(${target} PROPERTIES PRECOMPILE_HEADERS_REUSE_FROM ${name})
    add_dependencies(${target} ${name})
  endif()
endfunction()

if(CMAKE_CXX_COMPILER_ID MATCHES "Clang" AND CMAKE_BUILD_TYPE STREQUAL "Quick")
  add_compile_options("SHELL:-Xclang -fno-pch-timestamp")  # else ccache cannot reuse the units
  # CMake's default also names the header's source, by a path that ccache does not make relative.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()
carillon_precompiled(common_headers "")
carillon_precompiled(common_headers_o1 -O1)
carillon_precompiled(rpc_headers "" ${CARILLON_RPC_HEADERS})
