# tools/riak/messages: what protoc makes of Riak's messages.
add_library(tools_riak_messages STATIC riak_messages.proto)
target_link_libraries(tools_riak_messages PUBLIC protobuf::libprotobuf)
target_include_directories(tools_riak_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET tools_riak_messages LANGUAGE cpp
  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
