# zstd::libzstd_shared. A zstd that was built with make, as in Fedora, has no CMake package.
find_package(zstd CONFIG QUIET)
if(NOT TARGET zstd::libzstd_shared)
  pkg_check_modules(carillon_zstd REQUIRED IMPORTED_TARGET libzstd)
  add_library(zstd::libzstd_shared INTERFACE IMPORTED)
  target_link_libraries(zstd::libzstd_shared INTERFACE PkgConfig::carillon_zstd)
endif()
