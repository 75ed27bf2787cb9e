cmake_minimum_required(VERSION 3.25)
project(events CXX)

# One of three: the package libcarillon-dev (or `cmake --install`), a folder, or a git URL.
set(CARILLON "" CACHE STRING "empty, a folder with Carillon's source, or a git URL of it")
if(NOT CARILLON)
  find_package(Carillon REQUIRED)
elseif(IS_DIRECTORY ${CARILLON})
  add_subdirectory(${CARILLON} carillon EXCLUDE_FROM_ALL)
else()
  include(FetchContent)
  FetchContent_Declare(carillon GIT_REPOSITORY ${CARILLON} GIT_TAG main)
  FetchContent_MakeAvailable(carillon)
endif()

add_executable(events events.cc)
target_link_libraries(events PRIVATE Carillon::client)
