# feed/alerts: what an alert is and does in each evaluation, and the detection of anomalies.
carillon_library(base_ingest feed feed_hooks query simdjson::simdjson)
carillon_compile_quickly(feed_alerts)
carillon_touches_events(feed_alerts)  # unoptimized, its full sweeps take over five minutes
