# What only Prometheus can judge: it sees nodes that do not answer, and how figures change.
# findings.yml has the rest. The job is called partstore.
groups:
  - name: partstore-figures
    rules:
      - alert: PartstoreNodeUnreachable
        expr: up{job="partstore"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Do: see whether the node runs, and whether its operator port can be reached."
          runbook: docs/operations/recover.md#a-node-that-does-not-come-up
      - alert: PartstoreNothingScraped
        expr: absent(partstore_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "no node can be scraped: nobody would hear of anything else"
          description: "Do: check the addresses and the bearer token in the settings of Prometheus."
          runbook: docs/operations/reference.md#probes
      - alert: PartstoreClientsFail
        expr: |
          sum by (job) (rate(partstore_http_requests_total{code=~"5.."}[5m])) > 0.01 * sum by (job) (rate(partstore_http_requests_total[5m]))
          and
          sum by (job) (rate(partstore_http_requests_total{code=~"5.."}[1h])) > 0.01 * sum by (job) (rate(partstore_http_requests_total[1h]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "more than one in a hundred requests fails"
          description: "Do: partctl health; the access log says which (status 5xx)."
          runbook: docs/operations/recover.md#what-clients-notice
      - alert: PartstoreAnswersSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(partstore_http_answer_seconds_bucket[5m]))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred requests waits for more than a second"
          description: "Do: look for a slow drive or machine; what a client's own line takes does not count here."
          runbook: docs/operations/reference.md#metrics
      - alert: PartstoreDriveSlow
        # "> 0" keeps idle stores, whose quantile is NaN, out of the median.
        expr: |
          histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{do="sync"}[5m])) > 0.1
          > on (job) group_left ()
          10 * quantile by (job) (0.5, histogram_quantile(0.99, rate(partstore_store_duration_seconds_bucket{do="sync"}[5m])) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "store {{ $labels.store }} of {{ $labels.instance }} syncs ten times as slowly as the others"
          description: "Do: look at the drive and the kernel's log; partctl store drain moves its chunks away."
          runbook: docs/operations/recover.md#a-slow-drive
      - alert: PartstoreRegistrySlow
        expr: histogram_quantile(0.99, rate(partstore_registry_duration_seconds_bucket{do="log"}[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the log of the registry on {{ $labels.instance }} takes more than 100 ms for one append in a hundred"
          description: "Do: look at the drive of its data_dir, and at what else uses it."
          runbook: docs/operations/recover.md#a-slow-drive
      - alert: PartstoreLeaderChanges
        expr: max by (job) (changes(partstore_registry_term[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the registry elects leader after leader"
          description: "Do: look for a machine that stands still, or a network that loses packets between nodes."
          runbook: docs/operations/recover.md#node_slow
      - alert: PartstoreFullInAWeek
        expr: sum by (job) (predict_linear(partstore_store_free_bytes[3d], 7 * 86400)) < 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "at the pace of the last three days the drives are full in a week"
          description: "Do: add a drive or a node, or delete."
          runbook: docs/operations/recover.md#full-drives
      - alert: PartstoreNotHealed
        expr: sum by (job) (partstore_heal_left_chunks) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunks are missing or damaged, and cannot be healed"
          description: "Do: partctl repair status; start the nodes that are down."
          runbook: docs/operations/operate.md#healing
      - alert: PartstoreNotRead
        expr: max by (job) (partstore_scrub_unverified_seconds) > 21 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "a drive was not read in full for three weeks, so that damage to it may be unseen"
          description: "Do: partctl scrub status, partctl scrub run. With a scrub_period above ten days, raise this limit."
          runbook: docs/operations/operate.md#healing
      - alert: PartstoreUpgradeUnfinished
        expr: max by (job) (partstore_known_version) > on (job) min by (job) (partstore_cluster_version > 0)
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "some nodes run an older program than others, or the upgrade is held"
          description: "Do: partctl upgrade status says who."
          runbook: docs/operations/operate.md#upgrade
