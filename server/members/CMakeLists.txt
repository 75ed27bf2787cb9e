#server / members : what every member of the ring says of itself, for people and their tools.
carillon_library(members shell frames simdjson::simdjson)
carillon_compile_quickly(members)
