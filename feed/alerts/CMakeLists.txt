# feed/alerts: what an alert is and does in each round, and the detection of anomalies.
carillon_library(feed feed_hooks query simdjson::simdjson)
