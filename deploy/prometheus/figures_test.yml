# For each alert of figures.yml, a case in which it fires and one in which it does not.
rule_files: [figures.yml]
evaluation_interval: 1m
tests:
  - name: a cluster in trouble
    interval: 1m
    input_series:
      - {series: 'up{job="partstore",instance="node1"}', values: '0x1600'}
      - {series: 'partstore_http_requests_total{job="partstore",op="get_object",code="200"}', values: '0+980x1600'}
      - {series: 'partstore_http_requests_total{job="partstore",op="get_object",code="503"}', values: '0+20x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="1.024"}', values: '0+980x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="2.048"}', values: '0+1000x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="+Inf"}', values: '0+1000x1600'}
      - {series: 'partstore_registry_term{job="partstore"}', values: '1+1x1600'}
      - {series: 'partstore_store_free_bytes{job="partstore",store="a"}', values: '10000000-1000x1600'}
      - {series: 'partstore_heal_left_chunks{job="partstore"}', values: '3x1600'}
      - {series: 'partstore_scrub_unverified_seconds{job="partstore"}', values: '1900000x1600'}
      - {series: 'partstore_known_version{job="partstore"}', values: '4x1600'}
      - {series: 'partstore_cluster_version{job="partstore"}', values: '3x1600'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreNodeUnreachable",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreNothingScraped",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreClientsFail",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreAnswersSlow",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreLeaderChanges",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      # A forecast of a week needs hours of history.
      - {expr: 'count(ALERTS{alertname="PartstoreFullInAWeek",alertstate="firing"}) or vector(0)', eval_time: 5h40m, exp_samples: [{value: 0}]}
      - {expr: 'count(ALERTS{alertname="PartstoreFullInAWeek",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreNotHealed",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreNotRead",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreUpgradeUnfinished",alertstate="firing"}) or vector(0)', eval_time: 25h, exp_samples: [{value: 1}]}
  - name: a large drive is scrubbed once a month
    interval: 1m
    input_series:
      - {series: 'partstore_scrub_period_seconds{job="partstore"}', values: '2592000x300'}
      - {series: 'partstore_scrub_unverified_seconds{job="partstore"}', values: '5000000x120 8000000x180'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreNotRead",alertstate="firing"}) or vector(0)', eval_time: 110m, exp_samples: [{value: 0}]}
      - {expr: 'count(ALERTS{alertname="PartstoreNotRead",alertstate="firing"}) or vector(0)', eval_time: 4h, exp_samples: [{value: 1}]}
  - name: a sound cluster, with an election, a few errors and many unsupported requests
    interval: 1m
    input_series:
      - {series: 'up{job="partstore",instance="node1"}', values: '1x1600'}
      - {series: 'partstore_build_info{job="partstore"}', values: '1x1600'}
      - {series: 'partstore_http_requests_total{job="partstore",op="get_object",code="200"}', values: '0+995x1600'}
      - {series: 'partstore_http_requests_total{job="partstore",op="get_object",code="503"}', values: '0+5x1600'}
      - {series: 'partstore_http_requests_total{job="partstore",op="get_object",code="501"}', values: '0+200x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="0.512"}', values: '0+999x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="1.024"}', values: '0+1000x1600'}
      - {series: 'partstore_http_answer_seconds_bucket{job="partstore",le="+Inf"}', values: '0+1000x1600'}
      - {series: 'partstore_registry_term{job="partstore"}', values: '1x1480 2x200'}
      - {series: 'partstore_store_free_bytes{job="partstore",store="a"}', values: '1000000000-1000x1600'}
      - {series: 'partstore_heal_left_chunks{job="partstore"}', values: '0x1480 3x10 0x200'}
      - {series: 'partstore_scrub_unverified_seconds{job="partstore"}', values: '600000x1600'}
      - {series: 'partstore_known_version{job="partstore"}', values: '4x1600'}
      - {series: 'partstore_cluster_version{job="partstore"}', values: '4x1600'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 25h, exp_samples: [{value: 0}]}
  - name: quotas, one nearly full by bytes, one by objects, and one with free space
    interval: 1m
    input_series:
      - {series: 'partstore_quota_used_bytes{job="partstore",instance="node1",kind="bucket",name="a"}', values: '80x10 stale'}
      - {series: 'partstore_quota_limit_bytes{job="partstore",instance="node1",kind="bucket",name="a"}', values: '100x10 stale'}
      - {series: 'partstore_quota_used_bytes{job="partstore",instance="node2",kind="bucket",name="a"}', values: '_x12 80x18'}
      - {series: 'partstore_quota_limit_bytes{job="partstore",instance="node2",kind="bucket",name="a"}', values: '_x12 100x18'}
      - {series: 'partstore_quota_used_objects{job="partstore",kind="user",name="a"}', values: '9x30'}
      - {series: 'partstore_quota_limit_objects{job="partstore",kind="user",name="a"}', values: '10x30'}
      - {series: 'partstore_quota_used_bytes{job="partstore",kind="bucket",name="b"}', values: '79x30'}
      - {series: 'partstore_quota_limit_bytes{job="partstore",kind="bucket",name="b"}', values: '100x30'}
      - {series: 'partstore_quota_used_objects{job="partstore",kind="bucket",name="b"}', values: '5x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreQuotaNearlyFull",alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{value: 2}]}
  - name: one slow drive among quick and idle ones, and a slow log
    interval: 1m
    input_series:
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="0.4096"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="0.0064"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="0.0064"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="d",do="sync",le="0.0064"}', values: '5x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="d",do="sync",le="+Inf"}', values: '5x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="e",do="sync",le="0.0064"}', values: '5x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="e",do="sync",le="+Inf"}', values: '5x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="f",do="sync",le="0.0064"}', values: '5x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="f",do="sync",le="+Inf"}', values: '5x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="log",le="0.4096"}', values: '0+100x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="log",le="+Inf"}', values: '0+100x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreDriveSlow",alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="PartstoreRegistrySlow",alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{value: 1}]}
  - name: drives that are all alike, and commits that wait for something else than the log
    interval: 1m
    input_series:
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="0.4096"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="0.2048"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="0.2048"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="log",le="0.0512"}', values: '0+100x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="log",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="commit",le="0.4096"}', values: '0+100x30'}
      - {series: 'partstore_registry_duration_seconds_bucket{job="partstore",do="commit",le="+Inf"}', values: '0+100x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreDriveSlow",alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{value: 0}]}
      - {expr: 'count(ALERTS{alertname="PartstoreRegistrySlow",alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{value: 0}]}
  - name: a drive that is slower than the others, and quick enough
    interval: 1m
    input_series:
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="0.0512"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="a",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="0.0008"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="b",do="sync",le="+Inf"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="0.0008"}', values: '0+100x30'}
      - {series: 'partstore_store_duration_seconds_bucket{job="partstore",store="c",do="sync",le="+Inf"}', values: '0+100x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="PartstoreDriveSlow",alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{value: 0}]}
