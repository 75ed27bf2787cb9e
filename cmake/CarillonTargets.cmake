# How every target of this project is compiled, and the shapes that a folder takes.
set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_compile_options(-fPIC -pthread)  # alike in all targets, as they share precompiled headers
include(CarillonWorkarounds)
add_compile_definitions(${CARILLON_WORKAROUNDS})
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Stacks have the names of functions. Their lines (-g1) would add a tenth to the time of a build.
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
set(CMAKE_CXX_FLAGS_QUICK "-O0")  # but see carillon_touches_events
# A unit takes up to 2 GB to compile, and more compilers than cores gain nothing.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT compilers QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR fitting "${memory_mib} / 2048")
if(fitting LESS 1)
  set(compilers 1)
elseif(fitting LESS compilers)
  set(compilers ${fitting})
endif()
set(CMAKE_JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)
find_program(CCACHE ccache)
if(CCACHE)
  # Checkouts in other directories, and the build of the packages, share the results.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_PCH_EXTSUM=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
endif()
# malloc asks for transparent huge pages, which saves the compiler page faults and TLB misses.
list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
# The fastest linker that works with both compilers. mold 2.40 cannot read a linker script of GCC 16.
include(CheckLinkerFlag)
foreach(linker mold lld)
  check_linker_flag(C -fuse-ld=${linker} CARILLON_C_LINKS_WITH_${linker})
  check_linker_flag(CXX -fuse-ld=${linker} CARILLON_CXX_LINKS_WITH_${linker})
  if(CARILLON_C_LINKS_WITH_${linker} AND CARILLON_CXX_LINKS_WITH_${linker})
    add_link_options(-fuse-ld=${linker})
    break()
  endif()
endforeach()

add_library(carillon_options INTERFACE)
target_include_directories(carillon_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(carillon_options INTERFACE ${CARILLON_PROCESSOR_FLAGS}
  -Wall -Wextra -Wpedantic -Wno-missing-field-initializers -Wswitch-enum -Wnon-virtual-dtor
  -Wno-cpp  # the Abseil of Debian 12 includes <ciso646>, which has a #warning
  -fstack-protector-strong -fno-omit-frame-pointer
  -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# Warnings are errors with the compilers of CI. A newer compiler's must not stop a user's build.
if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
  target_compile_options(carillon_options INTERFACE -Werror)
endif()
if(CARILLON_JOIN)  # the compiler takes the sources of a unit for headers
  target_compile_options(carillon_options INTERFACE -Wno-subobject-linkage)
endif()
if(CARILLON_SANITIZE)
  add_compile_options(-fsanitize=${CARILLON_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${CARILLON_SANITIZE})
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(carillon_options INTERFACE -D_FORTIFY_SOURCE=2)
endif()
if(CARILLON_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  target_compile_options(carillon_options INTERFACE -Wno-unknown-warning-option)
endif()

include(CarillonPrecompiled)

# carillon_target_name(RESULT FOLDER): server_node for server/node.
function(carillon_target_name result folder)
  cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
  string(REPLACE "/" "_" name ${folder})
  set(${result} ${name} PARENT_SCOPE)
endfunction()

# carillon_sources(RESULT FOLDER...): the .cc files of these folders, without main.cc.
function(carillon_sources result)
  list(TRANSFORM ARGN APPEND /*.cc)
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  list(FILTER sources EXCLUDE REGEX "main\\.cc$")
  set(${result} ${sources} PARENT_SCOPE)
endfunction()

# carillon_library([libraries...] [FOLDERS subfolders...]): the sources of this folder, of its parts,
# and of these subfolders, as a static library with the name of this folder.
function(carillon_library)
  cmake_parse_arguments(PARSE_ARGV 0 with "" "" FOLDERS)
  carillon_target_name(name ${CMAKE_CURRENT_SOURCE_DIR})
  carillon_sources(sources ${CMAKE_CURRENT_SOURCE_DIR} ${CARILLON_PARTS_${name}} ${with_FOLDERS})
  add_library(${name} STATIC ${sources})
  carillon_join(${name})
  carillon_use_precompiled(${name} common_headers)
  target_link_libraries(${name} PUBLIC carillon_options ${with_UNPARSED_ARGUMENTS})
endfunction()

# carillon_prefer_optimized(PROGRAM LIBRARY...): links the objects of these optimized libraries before
# all others in the quick build, because the linker keeps the first copy of an inline function.
function(carillon_prefer_optimized program)
  if(CMAKE_BUILD_TYPE STREQUAL "Quick")
    list(TRANSFORM ARGN REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>")
    target_link_libraries(${program} PRIVATE ${ARGN})
  endif()
endfunction()

# carillon_program(NAME SOURCES files... LINK libraries...): a program that we ship.
function(carillon_program name)
  cmake_parse_arguments(PARSE_ARGV 1 with "" "" "SOURCES;LINK")
  add_executable(${name} ${with_SOURCES})
  carillon_join(${name})
  carillon_use_precompiled(${name} common_headers)
  carillon_tell_version(${name})
  carillon_prefer_optimized(${name} base base_chunk query)
  target_link_libraries(${name} PRIVATE carillon_options ${with_LINK})
endfunction()

# carillon_tell_version(TARGET): defines CARILLON_VERSION. Few targets do, so that a new version
# rebuilds little.
function(carillon_tell_version target)
  target_compile_definitions(${target} PRIVATE CARILLON_VERSION="${PROJECT_VERSION}")
endfunction()

# carillon_compile_quickly(TARGET): for code that spends its time waiting, or in other targets. It
# compiles in four fifths of the time.
function(carillon_compile_quickly target)
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    target_compile_options(${target} PRIVATE -O1)
    carillon_use_precompiled(${target} common_headers_o1)
  endif()
endfunction()

# carillon_touches_events(TARGET [EXCEPT subfolders...]): for code that runs for every event or byte,
# or in every step of the simulator. The quick build optimizes only these targets, and none under a
# sanitizer, where optimizing takes too long.
function(carillon_touches_events target)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Quick" OR CARILLON_SANITIZE)
    return()
  endif()
  target_compile_options(${target} PRIVATE -O1)
  carillon_use_precompiled(${target} common_headers_o1)
  cmake_parse_arguments(PARSE_ARGV 1 with "" "" EXCEPT)
  if(with_EXCEPT)  # a target of their own, because a precompiled header serves one level
    carillon_sources(unoptimized ${with_EXCEPT})
    get_target_property(sources ${target} SOURCES)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    list(REMOVE_ITEM sources ${unoptimized})
    add_library(${target}_o0 OBJECT ${unoptimized})
    carillon_join(${target}_o0)
    carillon_use_precompiled(${target}_o0 common_headers)
    target_link_libraries(${target}_o0 PRIVATE ${libraries})
    set_property(TARGET ${target} PROPERTY SOURCES ${sources} $<TARGET_OBJECTS:${target}_o0>)
  endif()
endfunction()

# carillon_reads_protos(TARGET): for code that includes generated messages or gRPC. The quick build
# precompiles their libraries' headers.
function(carillon_reads_protos target)
  if(CMAKE_BUILD_TYPE STREQUAL "Quick")
    carillon_use_precompiled(${target} rpc_headers)
  endif()
endfunction()
