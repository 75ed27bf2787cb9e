# server/node: every decision of a node as one pure machine: Step(now, input, effects).
carillon_library(ring)
target_compile_definitions(server_node PRIVATE $<$<NOT:$<CONFIG:Release>>:CARILLON_INVARIANTS>)
carillon_touches_events(server_node)
