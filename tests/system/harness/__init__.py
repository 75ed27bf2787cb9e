"""Starts nodes, collectors, and clusters for the system tests and the benchmarks.

The runners put tests/system on PYTHONPATH. The benchmarks find this package through the symbolic
link tests/bench/harness. The programs come from CARILLON_BIN (default: build/release/bin).
"""
