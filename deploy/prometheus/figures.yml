# Alerts that only Prometheus can evaluate: unreachable nodes, error rates, latency and trends.
# findings.yml has the alerts for health codes. The scrape job must be named partstore.
groups:
  - name: partstore-figures
    rules:
      - alert: PartstoreNodeUnreachable
        expr: up{job="partstore"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Check that partd is running on the node, and that Prometheus can reach its admin port."
          runbook: docs/guides/troubleshooting.md#a-node-does-not-start
      - alert: PartstoreNothingScraped
        expr: absent(partstore_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No Partstore node can be scraped, so no other alert can fire"
          description: "Check the targets and the bearer token in the Prometheus configuration."
          runbook: docs/reference/alerts.md#probes
      - alert: PartstoreClientsFail
        expr: |
          sum by (job) (rate(partstore_http_requests_total{code=~"5..",code!="501"}[5m])) > 0.01 * sum by (job) (rate(partstore_http_requests_total[5m]))
          and
          sum by (job) (rate(partstore_http_requests_total{code=~"5..",code!="501"}[1h])) > 0.01 * sum by (job) (rate(partstore_http_requests_total[1h]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "More than 1% of client requests fail with a server error"
          description: "Run partctl health. The access log shows which requests fail (status 5xx). 501 Not Implemented is not counted."
          runbook: docs/guides/troubleshooting.md#clients-get-errors
      - alert: PartstoreAnswersSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(partstore_http_answer_seconds_bucket[5m]))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The p99 request latency is above 1 second"
          description: "Look for a slow drive or an overloaded machine with partctl doctor. The clients' own transfer time is not included."
          runbook: docs/guides/troubleshooting.md#a-drive-is-slow
      - alert: PartstoreDriveSlow
        # "> 0" keeps idle drives, whose quantile is NaN, out of the median.
        expr: |
          histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{do="sync"}[5m])) > 0.1
          > on (job) group_left ()
          10 * quantile by (job) (0.5, histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{do="sync"}[5m])) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.store }} on {{ $labels.instance }} syncs 10 times slower than the others"
          description: "Check the drive and the kernel log (dmesg). If the drive stays slow, replace it: partctl drive replace DRIVE --with PATH."
          runbook: docs/guides/troubleshooting.md#a-drive-is-slow
      - alert: PartstoreRegistrySlow
        expr: histogram_quantile(0.99, rate(partstore_registry_duration_seconds_bucket{do="log"}[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of registry log writes on {{ $labels.instance }} is above 100 ms"
          description: "Check the drive that holds data_dir, and what else uses it."
          runbook: docs/guides/troubleshooting.md#a-drive-is-slow
      - alert: PartstoreLeaderChanges
        expr: max by (job) (changes(partstore_registry_term[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The registry had more than 5 leader elections in 15 minutes"
          description: "Look for an overloaded machine, or packet loss between nodes."
          runbook: docs/reference/health-codes.md#node_slow
      - alert: PartstoreFullInAWeek
        expr: sum by (job) (predict_linear(partstore_store_free_bytes[3d], 7 * 86400)) < 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "At the growth rate of the last 3 days, the drives will be full within a week"
          description: "Add a drive or a node, or delete objects."
          runbook: docs/guides/troubleshooting.md#drives-are-full
      - alert: PartstoreQuotaNearlyFull
        expr: |
          max by (job, kind, name) (max_over_time(partstore_quota_used_bytes[2m]) / max_over_time(partstore_quota_limit_bytes[2m])) >= 0.8
          or
          max by (job, kind, name) (max_over_time(partstore_quota_used_objects[2m]) / max_over_time(partstore_quota_limit_objects[2m])) >= 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} uses {{ $value | humanizePercentage }} of its quota"
          description: "Writes fail at 100%. Delete data, or raise the limit with partctl quota set."
          runbook: docs/guides/quotas.md#watch-usage
      - alert: PartstoreNotHealed
        expr: sum by (job) (partstore_heal_left_chunks) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} missing or damaged chunks cannot be healed"
          description: "Start the nodes that are down, then check partctl repair status."
          runbook: docs/reference/background-work.md#healing
      - alert: PartstoreNotRead
        expr: max by (job) (partstore_scrub_unverified_seconds > 21 * 86400 unless partstore_scrub_unverified_seconds <= 3 * partstore_scrub_period_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A drive has not been fully scrubbed for 3 scrub periods and at least 3 weeks, so damage may be undetected"
          description: "Check partctl scrub status, and start a scrub with partctl scrub run."
          runbook: docs/reference/background-work.md#scrub
      - alert: PartstoreUpgradeUnfinished
        expr: max by (job) (partstore_known_version) > on (job) min by (job) (partstore_cluster_version > 0)
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "A rolling upgrade is unfinished: some nodes run an older release, or the upgrade is on hold"
          description: "Run partctl upgrade status to see which nodes are behind."
          runbook: docs/guides/upgrade.md#finish-an-upgrade-that-is-stuck
