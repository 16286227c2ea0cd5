# promtool test rules packaging/dashboards/prometheus/kvstash-sentinel.rules.test.yml
rule_files:
  - kvstash-sentinel.rules.yml
evaluation_interval: 15s
tests:
  - name: certificates that expire soon or have expired; a renewed one, a short-lived one, and an old CA
    interval: 1m
    input_series:
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="server"}', values: 500000x20}
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="client"}', values: 1x20}
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="a", certificate="ca"}', values: 500000x20}
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="b", certificate="server"}', values: 500000x12 700000x8}
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="b", certificate="ca"}', values: 1x20}
      - {series: 'kvstash_sentinel_tls_certificate_lifetime_seconds{instance="a", certificate="server"}', values: 7776000x20}
      - {series: 'kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{instance="c", certificate="server"}', values: 30000x20}
      - {series: 'kvstash_sentinel_tls_certificate_lifetime_seconds{instance="c", certificate="server"}', values: 86400x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstashSentinelCertificateExpires", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{instance="a"}', value: 3}]
  - name: a group that is well wakes nobody, nor does a change that somebody ordered
    interval: 15s
    input_series:
      - {series: 'up{job="kvstash-sentinel", instance="a"}', values: 1x60}
      - {series: 'kvstash_sentinel_leader_up{instance="a", group="m"}', values: 1x20 0 1x40}
      - {series: 'kvstash_sentinel_leader_up{instance="b", group="m"}', values: 0x60}
      - {series: 'kvstash_sentinel_can_change{instance="a", group="m"}', values: 1x60}
      - {series: 'kvstash_sentinel_can_change{instance="b", group="m"}', values: 0x60}
      - {series: 'kvstash_sentinel_follower_up{instance="a", group="m", follower="f"}', values: 1x60}
      - {series: 'kvstash_sentinel_follower_up{instance="a", group="m", follower="g"}', values: 0x60}
      - {series: 'kvstash_sentinel_failovers_total{instance="a", group="m", reason="order"}', values: 0x20 1x40}
      - {series: 'kvstash_sentinel_failovers_total{instance="a", group="m", reason="silent"}', values: 7x60}
      - {series: 'kvstash_sentinel_lost_writes{instance="a", group="m", server="f"}', values: 9x60}
      - {series: 'kvstash_sentinel_engine_member_up{instance="a", member="e"}', values: 1x60}
      - {series: 'kvstash_sentinel_engine_member_bytes{instance="a", member="e"}', values: 1000000x60}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 7m
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 14m
  - name: nobody leads, and nobody can change that
    interval: 15s
    input_series:
      - {series: 'up{job="kvstash-sentinel", instance="a"}', values: 0x60}
      - {series: 'kvstash_sentinel_leader_up{instance="b", group="m"}', values: 0x60}
      - {series: 'kvstash_sentinel_can_change{instance="b", group="m"}', values: 0x60}
      - {series: 'kvstash_sentinel_follower_up{instance="b", group="m", follower="f"}', values: 0x60}
      - {series: 'kvstash_sentinel_engine_member_up{instance="b", member="e"}', values: 0x60}
      - {series: 'kvstash_sentinel_engine_member_bytes{instance="b", member="e"}', values: 1900000000x60}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing", severity="page"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 3}]
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{}', value: 6}]
  - name: a leader died, and had writes that no follower has
    interval: 15s
    input_series:
      - {series: 'kvstash_sentinel_failovers_total{instance="a", group="m", reason="silent"}', values: 0x20 1x40}
      - {series: 'kvstash_sentinel_lost_writes{instance="a", group="m", server="f"}', values: 0x20 9x40}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvstashFailover", reason="silent", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertname="KvstashLostWrites", server="f", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{}', value: 1}]
