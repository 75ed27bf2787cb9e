# server/node: every decision of a node as one pure machine: Step(now, input, effects).
carillon_library(ring)
