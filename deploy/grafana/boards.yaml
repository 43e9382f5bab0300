# The source of the Grafana dashboards; "make generate" writes the JSON files. Each panel has a
# title, a Grafana unit and its lines, each a legend and a query. The label instance identifies a node.
- title: Partstore cluster
  panels:
    - title: Health findings
      unit: short
      lines: {"{{code}}, {{severity}}": 'max by (code, severity) (partstore_finding{job="$job"})'}
    - title: Nodes up
      unit: short
      lines: {up: 'sum(up{job="$job"})', known: 'count(up{job="$job"})'}
    - title: Placement groups with a drive offline
      unit: short
      lines: {groups: 'max(partstore_groups_not_whole{job="$job"})'}
    - title: Placement groups by drives they can lose
      unit: short
      lines: {"{{spare}}": 'max by (spare) (partstore_groups{job="$job"} and on (instance) partstore_registry_is_leader{job="$job"} == 1)'}
    - title: Parts by chunks they can lose
      unit: short
      lines: {"{{spare}}": 'max by (spare) (partstore_parts{job="$job"} and on (instance) partstore_registry_is_leader{job="$job"} == 1)'}
    - title: Space
      unit: bytes
      lines: {free: 'max(partstore_cluster_free_bytes{job="$job"})', total: 'max(partstore_cluster_capacity_bytes{job="$job"})'}
    - title: Requests by status
      unit: reqps
      lines: {"{{code}}": 'sum by (code) (rate(partstore_http_requests_total{job="$job"}[$__rate_interval]))'}
    - title: Leader
      unit: short
      lines: {"{{instance}}": 'partstore_registry_is_leader{job="$job"}', term: 'max(partstore_registry_term{job="$job"})'}
    - title: Time until the TLS certificate expires
      unit: s
      lines: {"{{instance}}": 'partstore_certificate_end_timestamp_seconds{job="$job"} - time()'}
    - title: Peer call latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_peer_duration_seconds_bucket{job="$job",do="call"}[$__rate_interval]))'}
- title: Partstore requests
  panels:
    - title: Requests by operation
      unit: reqps
      lines: {"{{op}}": 'sum by (op) (rate(partstore_http_requests_total{job="$job"}[$__rate_interval]))'}
    - title: Request latency (p50)
      unit: s
      lines: {"{{op}}": 'histogram_quantile(0.5, sum by (op, le) (rate(partstore_http_answer_seconds_bucket{job="$job"}[$__rate_interval])))'}
    - title: Request latency (p99)
      unit: s
      lines: {"{{op}}": 'histogram_quantile(0.99, sum by (op, le) (rate(partstore_http_answer_seconds_bucket{job="$job"}[$__rate_interval])))'}
    - title: Errors by code
      unit: reqps
      lines: {"{{code}}": 'sum by (code) (rate(partstore_http_refusals_total{job="$job"}[$__rate_interval]))'}
    - title: Client throughput
      unit: Bps
      lines: {"{{direction}}": 'sum by (direction) (rate(partstore_http_bytes_total{job="$job"}[$__rate_interval]))'}
    - title: Requests in flight
      unit: short
      lines: {"{{instance}}": 'partstore_http_in_flight{job="$job"}'}
    - title: Remote chunk read latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_peer_duration_seconds_bucket{job="$job",do="read"}[$__rate_interval]))'}
    - title: Remote chunk commit latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_peer_duration_seconds_bucket{job="$job",do="commit"}[$__rate_interval]))'}
    - title: Payload memory
      unit: bytes
      lines: {"{{instance}} {{of}}": 'partstore_payload_memory_bytes{job="$job"}'}
    - title: Queued requests
      unit: short
      lines: {"{{instance}} {{for}}": 'partstore_queue_requests{job="$job"}'}
    - title: Longest wait in the queue
      unit: s
      lines: {"{{instance}} {{for}}": 'partstore_queue_longest_wait_seconds{job="$job"}'}
- title: Partstore drives
  panels:
    - title: Drive usage
      unit: percentunit
      lines: {"{{instance}} {{store}}": '1 - partstore_store_free_bytes{job="$job"} / partstore_store_capacity_bytes{job="$job"}'}
    - title: Space used by chunks
      unit: bytes
      lines: {"{{instance}} {{store}}": 'partstore_store_used_bytes{job="$job"}'}
    - title: Read latency (p99)
      unit: s
      lines: {"{{instance}} {{store}}": 'histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{job="$job",do="read"}[$__rate_interval]))'}
    - title: Sync latency (p99)
      unit: s
      lines: {"{{instance}} {{store}}": 'histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{job="$job",do="sync"}[$__rate_interval]))'}
    - title: Fenced or missing drives
      unit: short
      lines: {fenced: 'sum(partstore_store_fenced{job="$job"})', missing: 'sum(partstore_stores_missing{job="$job"})'}
    - title: Chunks that could not be healed
      unit: short
      lines: {"{{instance}}": 'partstore_heal_left_chunks{job="$job"}'}
    - title: Chunks rebuilt
      unit: cps
      lines: {"{{instance}}": 'rate(partstore_heal_rebuilt_chunks_total{job="$job"}[$__rate_interval])'}
    - title: Bytes healed
      unit: Bps
      lines: {"{{instance}}": 'rate(partstore_heal_bytes_total{job="$job"}[$__rate_interval])'}
    - title: Bytes scrubbed
      unit: Bps
      lines: {"{{instance}}": 'rate(partstore_scrub_bytes_total{job="$job"}[$__rate_interval])'}
    - title: Longest time since a chunk was verified
      unit: s
      lines: {"{{instance}}": 'partstore_scrub_unverified_seconds{job="$job"}'}
    - title: Space waiting for garbage collection
      unit: bytes
      lines: {"{{instance}}": 'partstore_gc_waiting_bytes{job="$job"}'}
- title: Partstore registry
  panels:
    - title: Commit latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_registry_duration_seconds_bucket{job="$job",do="commit"}[$__rate_interval]))'}
    - title: Read latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_registry_duration_seconds_bucket{job="$job",do="read"}[$__rate_interval]))'}
    - title: Log append latency (p99)
      unit: s
      lines: {"{{instance}}": 'histogram_quantile(0.99, rate(partstore_registry_duration_seconds_bucket{job="$job",do="log"}[$__rate_interval]))'}
    - title: Age of the newest backup
      unit: s
      lines:
        "all data": 'time() - (max(partstore_last_complete_backup_timestamp_seconds{job="$job"}) > 0)'
        "off-site copy": 'time() - (max(partstore_last_off_site_backup_timestamp_seconds{job="$job"}) > 0)'
        "registry on {{instance}}": 'time() - (partstore_backup_timestamp_seconds{job="$job"} > 0)'
    - title: Replication lag in log entries
      unit: short
      lines: {"{{instance}}": 'scalar(max(partstore_registry_applied_index{job="$job"})) - partstore_registry_applied_index{job="$job"}'}
    - title: Entries applied
      unit: cps
      lines: {"all": 'rate(partstore_registry_applied_index{job="$job"}[$__rate_interval])'}
    - title: Elections
      unit: short
      lines: {"in 15 minutes": 'max(changes(partstore_registry_term{job="$job"}[15m]))'}
    - title: Nodes whose registry differs
      unit: short
      lines: {"{{instance}}": 'partstore_registry_digest_other{job="$job"}'}
    - title: "Disk space for the registry (2 enough, 1 low, 0 none)"
      unit: short
      lines: {"{{instance}}": 'partstore_registry_room{job="$job"}'}
    - title: Clock offset
      unit: s
      lines: {"{{instance}}": 'partstore_clock_ahead_seconds{job="$job"}'}
