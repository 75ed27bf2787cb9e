# tests: unit/ mirrors the sources, with one program for each folder; sim/ runs simulated disks and
# clusters; system/ starts real processes and has its own runners; fuzz/ and bench/ are built by name.
include(CarillonTestLibraries)

carillon_precompiled(test_headers $<$<CONFIG:Release>:-Og> <gmock/gmock.h> <gtest/gtest.h>)
target_link_libraries(test_headers PRIVATE GTest::gmock)

# carillon_test(NAME LABEL SOURCES files... LINK libraries...): a program that runs in the top folder
# of the source.
function(carillon_test name label)
  cmake_parse_arguments(PARSE_ARGV 2 with "" "" "SOURCES;LINK")
  add_executable(${name} ${with_SOURCES})
  carillon_join(${name})
  carillon_use_precompiled(${name} test_headers)
  # The precompiled headers instantiate templates that call a current simdjson.
  target_link_libraries(${name} PRIVATE carillon_options ${with_LINK} GTest::gmock GTest::gtest_main
    simdjson::simdjson)
  target_compile_definitions(${name} PRIVATE CARILLON_TEST_DATA="tests/data")
  # Half of the time to compile; what is tested is compiled as it ships.
  target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-Og>)
  carillon_test_run(${name} ${name} ${label})
endfunction()

# carillon_test_run(NAME PROGRAM LABEL [arguments...]): a run for ctest. tools/test counts the
# cases in results/.
function(carillon_test_run name program label)
  add_test(NAME ${name} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND ${program} --gtest_brief=1
    --gtest_output=json:${PROJECT_BINARY_DIR}/results/${label}/${name}.json ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 900)
endfunction()

# carillon_split_test(NAME LABEL): half of the cases run as NAME_2, so that a second core helps.
function(carillon_split_test name label)
  carillon_test_run(${name}_2 ${name} ${label})
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=0")
  set_tests_properties(${name}_2 PROPERTIES ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=1")
endfunction()

add_subdirectory(sim)
add_subdirectory(unit)
add_subdirectory(bench)
if(CARILLON_SANITIZE MATCHES address AND CMAKE_CXX_COMPILER_ID MATCHES Clang)
  add_subdirectory(fuzz)
endif()

# A user's program, as it was written for the last release. Only that release has a surface.
file(GLOB user_program CONFIGURE_DEPENDS data/released/*/surface/uses_client.cc)
add_executable(uses_client ${user_program})
target_include_directories(uses_client PRIVATE ${PROJECT_BINARY_DIR}/include)
target_compile_options(uses_client PRIVATE $<$<CONFIG:Release>:-Og>)
target_link_libraries(uses_client PRIVATE client)

# The C++ writer of the tests of complete seconds.
add_executable(line_writer system/harness/line_writer.cc)
target_compile_options(line_writer PRIVATE $<$<CONFIG:Release>:-Og>)
target_link_libraries(line_writer PRIVATE carillon_options client)

# The programs as the preset `package` links them, in packaged/. Its C++ library is static, so
# exceptions take another way through them than through the programs in bin/.
file(READ ${PROJECT_SOURCE_DIR}/CMakePresets.json presets)
string(REGEX MATCH "\"CMAKE_EXE_LINKER_FLAGS\": \"([^\"]*)" _ "${presets}")
separate_arguments(package_flags UNIX_COMMAND "${CMAKE_MATCH_1}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/CMakePresets.json)
add_custom_target(packaged_programs)
foreach(program carillond carillon carillon-collector)
  add_executable(packaged_${program} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${program}>)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  target_link_libraries(packaged_${program} PRIVATE ${libraries})
  target_link_options(packaged_${program} PRIVATE ${package_flags})
  set_target_properties(packaged_${program} PROPERTIES OUTPUT_NAME ${program} LINKER_LANGUAGE CXX
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/packaged)
  get_property(launcher TARGET ${program} PROPERTY CXX_LINKER_LAUNCHER)
  set_property(TARGET packaged_${program} PROPERTY CXX_LINKER_LAUNCHER ${launcher})
  add_dependencies(packaged_programs packaged_${program})
endforeach()
