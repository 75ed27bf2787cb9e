# What our own build and the client's build inside another project share.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
include(CarillonUnits)

# Flags that our code relies on. A char is unsigned on arm64 by default.
set(CARILLON_PROCESSOR_FLAGS -fsigned-char)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  list(APPEND CARILLON_PROCESSOR_FLAGS -msse4.2)
endif()

# carillon_generate_protos(TARGET): adds the messages and services of the public API. The services
# are one unit, as they share gRPC's templates. The local names of the messages clash.
function(carillon_generate_protos target)
  file(GLOB protos CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/carillon/v1/*.proto)
  set(common PROTOS ${protos} IMPORT_DIRS ${PROJECT_SOURCE_DIR}/proto)
  protobuf_generate(OUT_VAR messages LANGUAGE cpp ${common})
  protobuf_generate(OUT_VAR services LANGUAGE grpc ${common}
    GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
    PLUGIN "protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>")
  target_sources(${target} PRIVATE ${messages} ${services})
  set_source_files_properties(${services} PROPERTIES UNITY_GROUP services)
endfunction()

# The headers of the C++ client, as <carillon/...>, in include/ of the build folder.
execute_process(
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/public_headers.py
    ${PROJECT_BINARY_DIR}/include ${PROJECT_SOURCE_DIR}
  OUTPUT_VARIABLE public_headers OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${public_headers})
