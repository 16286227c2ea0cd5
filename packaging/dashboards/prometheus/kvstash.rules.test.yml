# promtool test rules packaging/dashboards/prometheus/kvstash.rules.test.yml
rule_files:
  - kvstash.rules.yml
evaluation_interval: 1m
tests:
  - name: certificates that expire soon or have expired; a renewed one, a short-lived one, and an old CA
    interval: 1m
    input_series:
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="server"}', values: 500000x20}
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="client"}', values: 1x20}
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="ca"}', values: 500000x20}
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="b", certificate="server"}', values: 500000x12 700000x8}
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="b", certificate="ca"}', values: 1x20}
      - {series: 'kvstash_tls_certificate_lifetime_seconds{instance="a", certificate="server"}', values: 7776000x20}
      - {series: 'kvstash_tls_certificate_expiry_timestamp_seconds{instance="c", certificate="server"}', values: 30000x20}
      - {series: 'kvstash_tls_certificate_lifetime_seconds{instance="c", certificate="server"}', values: 86400x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstashCertificateExpires", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{instance="a"}', value: 3}]
  - name: a server that is well wakes nobody
    interval: 1m
    input_series:
      - {series: 'up{job="kvstash", instance="a"}', values: 1x30}
      - {series: 'redis_rdb_last_bgsave_status{instance="a"}', values: 1x30}
      - {series: 'redis_aof_last_write_status{instance="a"}', values: 1x30}
      - {series: 'kvstash_log_unsynced_seconds{instance="a"}', values: 1x30}
      - {series: 'redis_memory_used_bytes{instance="a"}', values: 50x30}
      - {series: 'redis_memory_max_bytes{instance="a"}', values: 100x30}
      - {series: 'kvstash_region_taken_bytes{instance="a"}', values: 50x30}
      - {series: 'kvstash_region_limit_bytes{instance="a"}', values: 100x30}
      - {series: 'kvstash_refused_writes_total{instance="a", limit="memory"}', values: 7x30}
      - {series: 'redis_rejected_connections_total{instance="a"}', values: 7x30}
      - {series: 'kvstash_process_restarts_total{instance="a", process="worker"}', values: 2x30}
      - {series: 'redis_total_error_replies{instance="a"}', values: 0+1x30}
      - {series: 'redis_master_link_up{instance="a", master_host="b", master_port="1"}', values: 1x10 0 1x20}
      - {series: 'redis_commands_processed_total{instance="a"}', values: 0+1000x30}
    alert_rule_test:
      - {eval_time: 20m, alertname: KvstashDown}
      - {eval_time: 20m, alertname: KvstashSavesFail}
      - {eval_time: 20m, alertname: KvstashLogFails}
      - {eval_time: 20m, alertname: KvstashDiskLate}
      - {eval_time: 20m, alertname: KvstashMemoryNearlyFull}
      - {eval_time: 20m, alertname: KvstashRefusesWrites}
      - {eval_time: 20m, alertname: KvstashRefusesConnections}
      - {eval_time: 20m, alertname: KvstashProcessesDie}
      - {eval_time: 20m, alertname: KvstashErrors}
      - {eval_time: 12m, alertname: KvstashLinkBroken}
  - name: what the system gives of the region is the limit, also below maxmemory
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{instance="a"}', values: 40x30}
      - {series: 'redis_memory_max_bytes{instance="a"}', values: 90x30}
      - {series: 'kvstash_region_bytes{instance="a"}', values: 100x30}
      - {series: 'kvstash_region_taken_bytes{instance="a"}', values: 48x30}
      - {series: 'kvstash_region_limit_bytes{instance="a"}', values: 50x30}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvstashMemoryNearlyFull", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: writes are refused
    interval: 1m
    input_series:
      - {series: 'kvstash_refused_writes_total{instance="a", limit="memory"}', values: 0x10 5x20}
      - {series: 'kvstash_refused_writes_total{instance="a", limit="disk"}', values: 0x30}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvstashRefusesWrites", limit="memory", alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 25m
  - name: a cache is full when it is well
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{instance="a"}', values: 99x30}
      - {series: 'redis_memory_max_bytes{instance="a"}', values: 100x30}
      - {series: 'redis_instance_info{instance="a", maxmemory_policy="allkeys-lru"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 20m, alertname: KvstashMemoryNearlyFull}
  - name: a disk that is late, a log that fails, processes that die, a link that is broken
    interval: 1m
    input_series:
      - {series: 'redis_master_link_up{instance="a", master_host="b", master_port="1"}', values: 0x30}
      - {series: 'kvstash_log_unsynced_seconds{instance="a"}', values: 9x30}
      - {series: 'redis_aof_last_write_status{instance="a"}', values: 0x30}
      - {series: 'kvstash_process_restarts_total{instance="a", process="worker"}', values: 0+1x30}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 4}]
  - name: a log that pauses for a moment, and one that keeps pausing
    interval: 1m
    input_series:
      - {series: 'kvstash_aof_paused{instance="a"}', values: 0x10 1x1 0x20}
      - {series: 'kvstash_aof_paused{instance="b"}', values: 0x5 1x8 0 1x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstashLogPaused", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{instance="b"}', value: 1}]
  - name: new indexing failures count for a while; old ones, and those of a dropped index, do not
    interval: 1m
    input_series:
      - {series: 'kvstash_search_indexing_failures{instance="a"}', values: 2x5 3x30}
      - {series: 'kvstash_search_indexing_failures{instance="b"}', values: 7x5 0x30}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{instance="a"}', value: 1}]
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: a restore that ends soon, and one that was interrupted
    interval: 1m
    input_series:
      - {series: 'kvstash_restoring{instance="a"}', values: 1x2 0x10 1x10}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count(ALERTS{alertname="KvstashRestoreUnfinished", alertstate="firing"})
        eval_time: 21m
        exp_samples: [{labels: '{}', value: 1}]
  - name: a second site that catches up, and one that stays behind
    interval: 1m
    input_series:
      - {series: 'kvstash_move_lag_seconds{instance="a"}', values: 100x2 0x10 100+60x10}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count(ALERTS{alertname="KvstashSecondSiteBehind", alertstate="firing"})
        eval_time: 21m
        exp_samples: [{labels: '{}', value: 1}]
  - name: backups of a script and of the chart that have stopped, or never worked
    interval: 4m
    input_series:
      - {series: 'kvstash_backup_timestamp_seconds{instance="a"}', values: 0x420}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="shop-kvstash-backup"}', values: 0x420}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="other-backup"}', values: 0x420}
      - {series: 'kube_cronjob_created{cronjob="never-kvstash-backup"}', values: 0x420}
      - {series: 'kube_cronjob_created{cronjob="sound-kvstash-backup"}', values: 0x420}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="sound-kvstash-backup"}', values: 0+240x420}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []
      - expr: count(ALERTS{alertname="KvstashBackupOld", alertstate="firing"})
        eval_time: 27h
        exp_samples: [{labels: '{}', value: 3}]
  - name: a replica that has diverged, and a log that was not loaded whole
    interval: 1m
    input_series:
      - {series: 'kvstash_replica_divergences_total{instance="a"}', values: 0x5 1x30}
      - {series: 'kvstash_aof_load_skipped_commands{instance="a"}', values: 3x10 0x25}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 2}]
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 25m
