# How every target of this project is compiled, and the two shapes a folder takes.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Stacks have the names of functions. Their lines (-g1) would add a tenth to the time of a build.
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
find_program(MOLD mold)
if(MOLD)
  add_link_options(-fuse-ld=mold)
endif()

add_library(carillon_options INTERFACE)
target_include_directories(carillon_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(carillon_options INTERFACE -Wall -Wextra -Wpedantic -Werror
  -Wno-missing-field-initializers -Wno-restrict -Wswitch-enum -Wnon-virtual-dtor -msse4.2
  -fstack-protector-strong -fno-omit-frame-pointer)
if(CARILLON_JOIN)  # the compiler takes joined sources for headers
  target_compile_options(carillon_options INTERFACE -Wno-subobject-linkage)
endif()
if(CARILLON_SANITIZE)
  add_compile_options(-fsanitize=${CARILLON_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${CARILLON_SANITIZE})
  target_compile_options(carillon_options INTERFACE -Wno-maybe-uninitialized -Wno-tsan)
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(carillon_options INTERFACE -D_FORTIFY_SOURCE=2)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  target_compile_options(carillon_options INTERFACE -Wno-unknown-warning-option)
endif()

# carillon_library(NAME [libraries...]): every .cc of this folder, as one static library.
function(carillon_library name)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  list(FILTER sources EXCLUDE REGEX "main\\.cc$")
  carillon_join(sources ${name} ${sources})
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC carillon_options ${ARGN})
endfunction()

# carillon_compile_quickly(TARGET): for code that spends its time waiting, or in other targets. It
# compiles in four fifths of the time.
function(carillon_compile_quickly target)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
endfunction()

# carillon_test(FOLDER LABEL [libraries...]): every .cc of tests/FOLDER, as one program, which runs in
# the source's top folder.
function(carillon_test folder label)
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "main\\.cc$")
  if(NOT sources)
    return()
  endif()
  string(REPLACE "/" "_" name ${folder}_test)
  string(REGEX REPLACE "^unit_" "" name ${name})
  carillon_join(sources ${name} ${sources})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE carillon_options ${ARGN} GTest::gmock GTest::gtest_main)
  target_compile_definitions(${name} PRIVATE CARILLON_TEST_DATA="tests/data")
  # Two thirds of the time to compile; what is tested is compiled as it ships.
  target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-Og>)
  add_test(NAME ${name} COMMAND ${name} --gtest_brief=1 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 900)
endfunction()
