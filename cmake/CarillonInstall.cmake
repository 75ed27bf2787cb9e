# `cmake --install` and the packages of tools/package: where Debian expects them, the node with the
# command line, the collector, and the C++ client. Each is a component of its own.
include(GNUInstallDirs)
set(package_dir ${PROJECT_SOURCE_DIR}/cmake/package)
set(made ${PROJECT_BINARY_DIR}/package)
if(CMAKE_INSTALL_PREFIX STREQUAL "/usr")
  set(units /lib/systemd/system)
  set(configuration /etc/carillon)
else()
  set(units lib/systemd/system)
  set(configuration ${CMAKE_INSTALL_SYSCONFDIR}/carillon)
endif()

# What programs say of themselves.
set(completions)
foreach(shell bash zsh fish)
  add_custom_command(OUTPUT ${made}/carillon.${shell} DEPENDS carillon
    COMMAND ${CMAKE_COMMAND} -E make_directory ${made}
    COMMAND carillon completion ${shell} > ${made}/carillon.${shell})
  list(APPEND completions ${made}/carillon.${shell})
endforeach()
add_custom_target(completions ALL DEPENDS ${completions})
install(FILES ${made}/carillon.bash RENAME carillon COMPONENT node
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES ${made}/carillon.zsh RENAME _carillon COMPONENT node
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
install(FILES ${made}/carillon.fish COMPONENT node
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)

find_program(HELP2MAN help2man)
if(HELP2MAN)
  add_custom_command(OUTPUT ${made}/man/carillond.8.gz
    DEPENDS carillond carillon carillon-collector ${package_dir}/man_pages
    COMMAND ${package_dir}/man_pages ${made}/man ${PROJECT_VERSION} $<TARGET_FILE:carillond>
      $<TARGET_FILE:carillon> $<TARGET_FILE:carillon-collector>)
  add_custom_target(man ALL DEPENDS ${made}/man/carillond.8.gz)
  install(DIRECTORY ${made}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT node
    FILES_MATCHING PATTERN "*.1.gz")
  install(FILES ${made}/man/carillond.8.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8 COMPONENT node)
  install(FILES ${made}/man/carillon-collector.8.gz COMPONENT collector
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()

install(TARGETS carillond carillon carillon-bench RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR}
  COMPONENT node)
install(TARGETS carillon-collector RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT collector)

# Units name the programs by their whole paths.
function(install_unit component name)
  file(READ ${PROJECT_SOURCE_DIR}/cluster-config/${name} unit)
  string(REGEX REPLACE "^#[^[]*" "" unit "${unit}")  # how to install by hand
  string(REPLACE "/usr/local/bin" "${CMAKE_INSTALL_FULL_BINDIR}" unit "${unit}")
  string(REPLACE "/etc/carillon" "${CMAKE_INSTALL_FULL_SYSCONFDIR}/carillon" unit "${unit}")
  file(WRITE ${made}/${name} "${unit}")
  install(FILES ${made}/${name} DESTINATION ${units} COMPONENT ${component} ${ARGN})
endfunction()
install_unit(node carillond.service)
install_unit(node carillon-replicate@.service)
install_unit(node carillon-backup.service)
install_unit(node carillon-backup-prune.service)
install_unit(node carillon-backup-prune.timer)
install_unit(collector carillon-collector.service)
install_unit(collector carillon-agent.service)
install_unit(postgresql carillon-postgresql.service EXCLUDE_FROM_ALL)
install(FILES cluster-config/carillond.toml DESTINATION ${configuration} COMPONENT node)
install(FILES ${package_dir}/collector.toml DESTINATION ${configuration} COMPONENT collector)
install(DIRECTORY cluster-config/production COMPONENT node
  DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/carillon/examples)
install(FILES cluster-config/collector.toml cluster-config/agent.toml COMPONENT collector
  DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/carillon-collector/examples)

# The client: its archives as one, its headers, and what find_package(Carillon) reads.
set(client_library ${PROJECT_BINARY_DIR}/lib/libcarillon-client.a)
set(parts base base_chunk ring proto net_tls net_login net_frames client)
list(TRANSFORM parts REPLACE "(.+)" "addlib $<TARGET_FILE:\\1>" OUTPUT_VARIABLE script)
list(JOIN script "\n" script)
file(GENERATE OUTPUT ${made}/client.mri CONTENT "create ${client_library}\n${script}\nsave\nend\n")
add_custom_command(OUTPUT ${client_library} DEPENDS ${parts}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/lib
  COMMAND ${CMAKE_COMMAND} -E rm -f ${client_library}
  COMMAND ${CMAKE_AR} -M < ${made}/client.mri)
add_custom_target(client_library ALL DEPENDS ${client_library})
install(FILES ${client_library} DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
install(DIRECTORY ${PROJECT_BINARY_DIR}/include/carillon COMPONENT dev
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY proto/carillon DESTINATION ${CMAKE_INSTALL_DATADIR}/carillon/proto COMPONENT dev
  FILES_MATCHING PATTERN "*.proto")
include(CMakePackageConfigHelpers)
set(config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/Carillon)
file(READ ${CMAKE_CURRENT_LIST_DIR}/CarillonZstd.cmake find_zstd)
configure_package_config_file(${package_dir}/CarillonConfig.cmake.in ${made}/CarillonConfig.cmake
  INSTALL_DESTINATION ${config_dir} PATH_VARS CMAKE_INSTALL_INCLUDEDIR CMAKE_INSTALL_LIBDIR)
write_basic_package_version_file(${made}/CarillonConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${made}/CarillonConfig.cmake ${made}/CarillonConfigVersion.cmake COMPONENT dev
  DESTINATION ${config_dir})

# Debian packages: `cpack` in the build folder, or tools/package, which checks them as well.
set(CPACK_GENERATOR DEB)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${package_dir}/owner.conf)
execute_process(COMMAND ${package_dir}/owner copyright OUTPUT_FILE ${made}/copyright
  COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND ${package_dir}/owner MAINTAINER OUTPUT_VARIABLE CPACK_PACKAGE_CONTACT
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
if(NOT CPACK_PACKAGE_CONTACT)
  set(CPACK_PACKAGE_CONTACT "Carillon maintainers <maintainers@carillon.example>")
endif()
set(CPACK_PACKAGING_INSTALL_PREFIX ${CMAKE_INSTALL_PREFIX})
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_COMPONENTS_ALL node collector dev)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
# 0.6.0-1+debian12: the packages of two systems have different names, and the newer system's win.
cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID)
string(REGEX REPLACE "[^a-z0-9.]" "" system "${system}")
set(CPACK_DEBIAN_PACKAGE_RELEASE 1+${system})
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

function(debian_package component name section description)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  set(CPACK_COMPONENT_${upper}_DESCRIPTION "${description}" PARENT_SCOPE)
  set(control)
  foreach(script postinst prerm postrm conffiles)
    if(EXISTS ${package_dir}/${name}.${script})
      file(MAKE_DIRECTORY ${made}/${name})
      configure_file(${package_dir}/${name}.${script} ${made}/${name}/${script} COPYONLY)
      list(APPEND control ${made}/${name}/${script})
    endif()
  endforeach()
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA "${control}" PARENT_SCOPE)
  set(doc ${CMAKE_INSTALL_DATADIR}/doc/${name})
  install(FILES ${made}/copyright DESTINATION ${doc} COMPONENT ${component})
  set(changelog ${made}/${name}/changelog.Debian)
  configure_file(${package_dir}/changelog.in ${changelog} @ONLY)
  execute_process(COMMAND gzip -9nf ${changelog} COMMAND_ERROR_IS_FATAL ANY)
  install(FILES ${changelog}.gz DESTINATION ${doc} COMPONENT ${component})
endfunction()
debian_package(node carillon database
  "distributed event store: node and command line
Keeps what happened, by the second, in append-only segments, replicated over
the nodes of a ring. Holds carillond, carillon, carillon-bench, and a service
for a node.")
debian_package(collector carillon-collector net
  "collector of single events for Carillon
Takes events of browsers, phones, servers, and shippers in their own formats,
follows files, and hands all of it to a Carillon ring.")
debian_package(dev libcarillon-dev libdevel
  "C++ client of the Carillon event store
Writes events to a Carillon ring and reads them back. For CMake:
find_package(Carillon), target Carillon::client.")
if(TARGET carillon_fdw)  # tools/postgres installs its files
  list(APPEND CPACK_COMPONENTS_ALL postgresql)
  debian_package(postgresql carillon-postgresql database
    "events of a Carillon store as tables of PostgreSQL
A foreign data wrapper, the private server that carillon psql opens, and a
service for Grafana and other clients. Nodes compute filters, groups, and
aggregates.")
  get_target_property(servers carillon_fdw POSTGRES_VERSIONS)
  list(JOIN servers " | postgresql-" servers)
  set(CPACK_DEBIAN_POSTGRESQL_PACKAGE_DEPENDS "adduser, carillon, postgresql-${servers}")
endif()
# libcurl only recommends ca-certificates, which S3 needs. Any tenant can ask for uap-core's rules.
# The units reload by /bin/kill, which is in procps.
set(CPACK_DEBIAN_NODE_PACKAGE_DEPENDS "adduser, ca-certificates, procps")
set(CPACK_DEBIAN_COLLECTOR_PACKAGE_DEPENDS "adduser, ca-certificates, procps, uap-core")
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libgrpc++-dev, libprotobuf-dev, libssl-dev, libzstd-dev, libsimdjson-dev,\
 libspdlog-dev, libfmt-dev, libabsl-dev, libxxhash-dev, libisal-dev, pkg-config,\
 protobuf-compiler-grpc")  # CMake's package gRPC wants its plugin
include(CPack)
