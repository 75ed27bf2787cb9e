# Prometheus alerts for nodes and collectors. List this file under `rule_files`.
# Each alert names the next step. docs/operating/MONITORING.md explains the problems, and has
# the scrape jobs `carillon` and `carillon-collector` that some rules refer to.
groups:
  - name: carillon-problems  # the list of `carillon ring status`; every node reports all of it
    rules:
      - alert: CarillonCriticalProblem
        expr: max by (kind, node) (carillon_problems{severity="critical"}) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Reads or writes fail: {{ $labels.kind }} {{ $labels.node }}"
          next: "carillon ring status"
      - alert: CarillonProblem
        expr: max by (kind, node) (carillon_problems{severity="warning"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The cluster needs attention: {{ $labels.kind }} {{ $labels.node }}"
          next: "carillon ring status"
      - alert: CarillonAllNodesDown
        expr: absent(up{job="carillon"} == 1)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Prometheus reaches no node, so no other alert about nodes can fire"
          next: "carillon ring status"
  - name: carillon-ring
    rules:
      - alert: CarillonMemberAway
        expr: max(carillon_ring_warnings{kind=~"away|degraded"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} members of the ring do not answer; others stand in for them"
          next: "carillon ring status"
      - alert: CarillonRingFrozen
        expr: max(carillon_ring_warnings{kind="frozen"}) > 0
        labels: {severity: page}
        annotations:
          summary: "The ring cannot change: two cluster states have the same version"
          next: "carillon ring status"
      - alert: CarillonFewCopies
        expr: max(carillon_ring_warnings{kind="few_homes"}) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Some partitions have fewer replicas than a bucket's n_val"
          next: "carillon ring status"
      - alert: CarillonMovesForLong
        expr: max(carillon_ring_warnings{kind="moves"}) > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "Partitions have been moving between nodes for a day"
          next: "carillon ring transfers"
  - name: carillon-nodes
    rules:
      - alert: CarillonDiskFailed
        expr: carillon_disk_failed > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "A disk of {{ $labels.instance }} accepts no writes; other replicas have its data"
          next: "See the node's log, then carillon ring readmit if the disk is gone"
      - alert: CarillonDiskFull
        expr: carillon_disk_full > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses new data because its disk is full"
          next: "Check the ttls with carillon bucket list, or add a node and run carillon ring rebalance"
      - alert: CarillonDiskFillsUp
        expr: predict_linear(carillon_disk_free_bytes[6h], 2 * 86400) < carillon_disk_reserved_bytes
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "At this rate {{ $labels.directory }} of {{ $labels.instance }} is full in two days"
          next: "Check the ttls with carillon bucket list, or add a node"
      - alert: CarillonDroppedForSpace
        expr: increase(carillon_segments_dropped_for_space_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is short of space and deletes events before their ttl"
          next: "Add a node, or delete a range of old events"
      - alert: CarillonSegmentsMissing
        expr: carillon_segments_missing > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has lost segment files"
          next: "carillon segment losses"
      - alert: CarillonRecordsDamaged
        expr: carillon_records_quarantined > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Damaged records of {{ $labels.instance }} have not been repaired from other nodes"
          next: "carillon ring status"
      - alert: CarillonTwoProcessesOneNode
        expr: carillon_duplicate_members > 0 or carillon_identity_refused > 0
        labels: {severity: page}
        annotations:
          summary: "Two processes run as one node: one has a copy of the other's data directory"
          next: "Stop the process whose log reports that it is the copy"
      - alert: CarillonClockOff
        expr: abs(carillon_clock_ahead_seconds) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s"
          next: "Start time synchronization on that machine"
      - alert: CarillonRequestsSlow
        expr: rate(carillon_slow_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers requests slowly; its log says what they wait for"
          next: "carillon top"
      - alert: CarillonConnectionsFull
        expr: process_open_fds{job=~"carillon.*"} / process_max_fds > 0.9
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to its limit of open files"
          next: "Raise LimitNOFILE, or lower max_connections"
      - alert: CarillonBudgetExhausted
        expr: rate(carillon_budget_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses queries or readers for want of memory"
          next: "Find them with carillon top, or raise memory_mib"
      - alert: CarillonCertificateExpires
        expr: >-
          (carillon_certificate_expiry_timestamp_seconds
          or carillon_collector_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: {severity: page}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 14 days"
          next: "Renew it as docs/operating/TLS.md describes"
  - name: carillon-followers
    rules:
      - alert: CarillonFollowerBehind
        expr: max by (kind, name) (carillon_follower_lag_seconds) > 900
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} is {{ $value | humanizeDuration }} behind"
          next: "carillon ring status"
      - alert: CarillonCopyBehind  # each backup and replication has its own limit
        expr: max by (kind) (carillon_problems{kind=~"copy_behind|copy_failing|copy_silent"}) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "A backup or a replication does not keep up: {{ $labels.kind }}"
          next: "carillon ring status"
  - name: carillon-collectors
    rules:
      - alert: CarillonCollectorSilent  # from the nodes, so it needs no scrape of the collector
        expr: max by (collector) (carillon_silent_collector_seconds) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.collector }} has stopped reporting; its events may not arrive"
          next: "Start it, or carillon collector forget {{ $labels.collector }}"
      - alert: CarillonCollectorDown  # also covers agents that send to collectors
        expr: up{job="carillon-collector"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus cannot reach the collector or agent {{ $labels.instance }}"
          next: "Start it, or remove it from the scrape job"
      - alert: CarillonSourceUnreadable
        expr: >-
          max by (collector) (carillon_unreadable_sources) > 0
          or carillon_collector_source_errors > 0 unless on () carillon_unreadable_sources
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The agent {{ $labels.collector }}{{ $labels.instance }} cannot read a source"
          next: "carillon ring status, or the agent's log, has the reason"
      - alert: CarillonCollectorAlone
        expr: carillon_collector_ring_reachable == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot reach any node; it keeps events in its spool"
          next: "carillon ring status"
      - alert: CarillonCollectorBehind
        expr: carillon_collector_lag_seconds > 60
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} commits events {{ $value }} s late"
          next: "Check the collector's log for errors of the nodes"
      - alert: CarillonArchiveBehind
        expr: carillon_collector_archive_lag_seconds > 2 * 600  # archive_seconds
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The archive of {{ $labels.instance }} is behind; events wait in the spool"
          next: "Check the collector's log for errors of the archive"
      - alert: CarillonDeadLetters
        expr: carillon_collector_dead_letter_bytes > 0
        labels: {severity: ticket}
        annotations:
          summary: "The cluster rejected events of {{ $labels.instance }}; they are kept as dead letters"
          next: "carillon-collector dead list --spool DIR"
      - alert: CarillonOverQuota
        expr: increase(carillon_collector_over_quota_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Tenant {{ $labels.tenant }} sends more than its quota"
          next: "carillon tenant show {{ $labels.tenant }}"
