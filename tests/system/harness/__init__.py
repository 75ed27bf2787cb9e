"""Starts nodes, collectors, and clusters for the system tests and the benchmarks.

The runners put tests/system on PYTHONPATH. The benchmarks find this package through the symbolic
link tests/bench/harness. The dashboard's tests use it through `python3 -m harness`.

For tests and benchmarks:
    programs, process, ports, waiting, http_client, node, collector, riak, debian_python
Base classes of tests:
    support (a node), cluster and load (a cluster under load), postgres (`carillon psql`)
Checks:
    ledger, complete_seconds, writers
Faults:
    http2, moved_clock, namespaces, network, preload, relay, shim
Other servers:
    peers, s3_server, s3_proxy, s3_rules, hook_program
"""
