# Alerts of nodes and collectors for Prometheus: name this file under `rule_files`.
# Each says what to do next; docs/operating/CLUSTER.md explains what nodes warn of.
groups:
  - name: carillon-ring  # what `carillon ring status` warns of, whichever node says it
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
          summary: "The ring cannot change: there are two states of one version"
          next: "carillon ring status"
      - alert: CarillonFewCopies
        expr: max(carillon_ring_warnings{kind="few_homes"}) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Some partitions have fewer copies than a bucket wants"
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
          summary: "A disk of {{ $labels.instance }} takes no writes; other nodes have its copies"
          next: "See the node's log, then carillon ring replace if the disk is gone"
      - alert: CarillonDiskFull
        expr: carillon_disk_full > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses new data because its disk is full"
          next: "carillon bucket list shows what is kept how long; carillon ring rebalance after a new node"
      - alert: CarillonDroppedForSpace
        expr: increase(carillon_segments_dropped_for_space_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} removes events before their ttl, for want of space"
          next: "Add a node, or shorten the ttl of a bucket"
      - alert: CarillonSegmentsMissing
        expr: carillon_segments_missing > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has lost files of its disk"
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
          next: "Stop the copy, as its log says"
      - alert: CarillonClockOff
        expr: abs(carillon_clock_ahead_seconds) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s"
          next: "Start its time service"
      - alert: CarillonRequestsSlow
        expr: rate(carillon_slow_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers requests slowly; its log says what they wait for"
          next: "carillon top"
      - alert: CarillonConnectionsFull
        expr: process_open_fds / process_max_fds > 0.9
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has nearly as many open files as it may have"
          next: "Raise LimitNOFILE, or lower max_connections"
  - name: carillon-collectors
    rules:
      - alert: CarillonCollectorAlone
        expr: carillon_collector_ring_reachable == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reaches no node; it keeps events in its spool"
          next: "carillon ring status"
      - alert: CarillonCollectorBehind
        expr: carillon_collector_lag_seconds > 60
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Events of {{ $labels.instance }} are {{ $value }} s late in the ring"
          next: "See what the collector's log says of the ring"
      - alert: CarillonArchiveBehind
        expr: carillon_collector_archive_lag_seconds > 2 * 600  # archive_seconds
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Events of {{ $labels.instance }} wait for their files; the spool keeps them"
          next: "See what the collector's log says of the archive"
      - alert: CarillonDeadLetters
        expr: carillon_collector_dead_letter_bytes > 0
        labels: {severity: ticket}
        annotations:
          summary: "The ring has refused events of {{ $labels.instance }} for good; they are kept"
          next: "carillon-collector dead list --spool DIR"
      - alert: CarillonOverQuota
        expr: increase(carillon_collector_over_quota_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Tenant {{ $labels.tenant }} sends more than its quota"
          next: "carillon tenant show {{ $labels.tenant }}"
