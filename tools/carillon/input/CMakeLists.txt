# tools/carillon/input: reads the files that `carillon load` takes, and times in arguments.
carillon_library(base_chunk ZLIB::ZLIB PkgConfig::archive)
