# proto: the messages of the public API (carillon/v1, lints with buf's STANDARD rules), and
# proto/wire: the three messages that carry chunk bytes, encoded and decoded without copying them.
# `wire` needs only base; `proto` needs gRPC.
add_library(wire STATIC wire.cc wire_reader.cc)
target_link_libraries(wire PUBLIC carillon_options base)
if(CARILLON_CORE_ONLY)
  return()
endif()
file(GLOB protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/carillon/v1/*.proto)
add_library(proto STATIC ${protos} byte_buffer.cc)
target_link_libraries(proto PUBLIC wire gRPC::grpc++ protobuf::libprotobuf)
target_include_directories(proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET proto LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
protobuf_generate(TARGET proto LANGUAGE grpc IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
  GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
  PLUGIN "protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>")
# The services are compiled as one file: most of what they cost is gRPC's templates, which they
# share. The messages cannot be, as their local names are equal.
get_target_property(sources proto SOURCES)
set(services ${sources})
list(FILTER services INCLUDE REGEX "\\.grpc\\.pb\\.cc$")
set_target_properties(proto PROPERTIES UNITY_BUILD ${CARILLON_JOIN} UNITY_BUILD_MODE GROUP)
set_source_files_properties(${services} PROPERTIES UNITY_GROUP services)
