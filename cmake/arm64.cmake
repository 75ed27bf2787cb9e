# The toolchain file of the presets `arm64` and `arm64-gcc`: a cross build for tests under qemu.
# tests/system/arm64/install unpacks the libraries and qemu. On an arm64 machine, use the other presets.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
cmake_path(SET tools NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../build/arm64-tools)
set(CMAKE_SYSROOT ${tools}/sysroot)
set(CMAKE_C_COMPILER_TARGET aarch64-linux-gnu)
set(CMAKE_CXX_COMPILER_TARGET aarch64-linux-gnu)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)

# The programs name their loader and their libraries by these paths, so they need no variables.
set(libraries ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu)
set(CMAKE_EXE_LINKER_FLAGS_INIT "-Wl,--dynamic-linker=${libraries}/ld-linux-aarch64.so.1 \
-Wl,--disable-new-dtags,-rpath,${libraries}")
# Only iconv looks for its modules outside the sysroot.
set(CMAKE_CROSSCOMPILING_EMULATOR ${tools}/qemu-aarch64-static -E GCONV_PATH=${libraries}/gconv)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_LIBDIR} ${libraries}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
