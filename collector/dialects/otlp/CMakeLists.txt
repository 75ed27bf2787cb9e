# collector/dialects/otlp: what protoc makes of the OpenTelemetry messages and of Loki's pushes; the
# only generated code of the dialects.
add_library(collector_dialects_otlp STATIC otlp_logs.proto otlp_traces.proto loki_push.proto)
target_link_libraries(collector_dialects_otlp PUBLIC protobuf::libprotobuf-lite)
target_include_directories(collector_dialects_otlp SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET collector_dialects_otlp LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
