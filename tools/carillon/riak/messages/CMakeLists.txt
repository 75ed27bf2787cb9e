# tools/carillon/riak/messages: what protoc makes of Riak's messages.
add_library(tools_carillon_riak_messages STATIC riak_messages.proto)
target_link_libraries(tools_carillon_riak_messages PUBLIC protobuf::libprotobuf)
target_include_directories(tools_carillon_riak_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET tools_carillon_riak_messages LANGUAGE cpp
  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
