# tools/bench: carillon-bench, the program that `carillon bench` runs. Its flags are in
# tools/carillon/verbs/bench.h.
carillon_library(tools_carillon base_ingest OpenSSL::SSL)
carillon_reads_protos(tools_bench)
carillon_compile_quickly(tools_bench)
carillon_program(carillon-bench SOURCES main.cc LINK tools_bench)
carillon_compile_quickly(carillon-bench)
