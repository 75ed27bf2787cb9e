# What our own build and the client's build inside another project share.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
include(CarillonUnits)

# Flags that our code relies on. A char is unsigned on arm64 by default.
set(CARILLON_PROCESSOR_FLAGS -fsigned-char)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  list(APPEND CARILLON_PROCESSOR_FLAGS -msse4.2)
endif()

# These messages are encoded by reflection, which halves their time to compile. No event, and no
# request of a logger or a reader, is among them.
set(CARILLON_ADMINISTRATIVE_PROTOS accounts alerts catalog jobs saved users)

# carillon_generate_protos(TARGET): adds the messages and services of the public API. The services
# are one unit, as they share gRPC's templates. The local names of the messages clash.
function(carillon_generate_protos target)
  # protobuf_generate would name the protos by their path from the caller's directory, and their
  # imports name them from proto/.
  set(root ${PROJECT_SOURCE_DIR}/proto)
  set(out ${PROJECT_BINARY_DIR}/proto)
  file(GLOB protos CONFIGURE_DEPENDS ${root}/carillon/v1/*.proto)
  file(MAKE_DIRECTORY ${out})
  set(plugin $<TARGET_FILE:gRPC::grpc_cpp_plugin>)
  if(CMAKE_CROSSCOMPILING)  # that one is for the other processor
    find_program(CARILLON_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)
    set(plugin ${CARILLON_GRPC_PLUGIN})
  endif()
  set(messages)
  set(services)
  foreach(proto ${protos})
    cmake_path(GET proto STEM name)
    set(stem ${out}/carillon/v1/${name})
    set(style)
    if(name IN_LIST CARILLON_ADMINISTRATIVE_PROTOS)
      set(style code_size:)
    endif()
    add_custom_command(OUTPUT ${stem}.pb.h ${stem}.pb.cc ${stem}.grpc.pb.h ${stem}.grpc.pb.cc
      COMMAND protobuf::protoc -I ${root} --cpp_out ${style}${out} --grpc_out ${out}
        --plugin=protoc-gen-grpc=${plugin} ${proto}
      DEPENDS ${proto} protobuf::protoc VERBATIM)
    list(APPEND messages ${stem}.pb.h ${stem}.pb.cc)
    list(APPEND services ${stem}.grpc.pb.h ${stem}.grpc.pb.cc)
  endforeach()
  target_sources(${target} PRIVATE ${messages} ${services})
  set_source_files_properties(${services} PROPERTIES UNITY_GROUP services)
endfunction()

# The headers of the C++ client, as <carillon/...>, in include/ of the build folder.
execute_process(
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/public_headers.py
    ${PROJECT_BINARY_DIR}/include ${PROJECT_SOURCE_DIR}
  OUTPUT_VARIABLE public_headers OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${public_headers})
