# What somebody should look at, as kvstash-sentinels tell it: each alert asks all of them. page: now; ticket: on the
# next working day.
groups:
  - name: kvstash-sentinel
    rules:
      - alert: KvstashGroupWithoutLeader
        expr: max by (group) (kvstash_sentinel_leader_up) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }} has no reachable primary"
          description: >-
            The sentinels should have failed over by now. Their status page (/) and log show why not: usually there
            is no replica that can be promoted, or etcd does not answer.
      - alert: KvstashGroupCannotChange
        expr: max by (group) (kvstash_sentinel_can_change) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }} cannot fail over if its primary fails now"
          description: >-
            Too few sentinels or servers are reachable, or etcd does not answer. SENTINEL CKQUORUM shows what is
            missing.
      - alert: KvstashGroupWithoutFollower
        expr: sum by (group) (max by (group, follower) (kvstash_sentinel_follower_up)) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }} has no replica that can be promoted"
          description: If the primary fails now, the group becomes unavailable, and its newest data may be lost.
      - alert: KvstashFailover
        expr: sum by (group, reason) (increase(kvstash_sentinel_failovers_total{reason!="order"}[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} failed over to a new primary ({{ $labels.reason }})"
          description: The group is available again. The sentinel's status page shows the time, servers and downtime.
      - alert: KvstashLostWrites
        expr: delta(kvstash_sentinel_lost_writes[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.server }} had {{ $value | humanize }} writes that {{ $labels.group }} lost in a failover"
          description: They are in lost-TOKEN.aof in its data directory. See docs/high-availability.md to replay them.
      - alert: KvstashSentinelDown
        expr: up{job="kvstash-sentinel"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "the sentinel {{ $labels.instance }} does not answer"
          description: Restart it. If another sentinel fails, failover may become impossible.
      - alert: KvstashSentinelCertificateExpires
        # A short-lived certificate is renewed when a third of its lifetime is left.
        # A list of CAs often keeps expired ones that nobody needs.
        expr: >-
          kvstash_sentinel_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          unless kvstash_sentinel_tls_certificate_expiry_timestamp_seconds - time()
          >= kvstash_sentinel_tls_certificate_lifetime_seconds / 4
          unless kvstash_sentinel_tls_certificate_expiry_timestamp_seconds{certificate="ca"} < time()
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the {{ $labels.certificate }} certificate of {{ $labels.instance }} has less than 7 days left"
          description: >-
            Renew it, and send SIGHUP unless tls-auto-reload-interval is set. If the files are new already,
            the log says why they are not in use.
      - alert: KvstashEngineMemberDown
        expr: max by (member) (kvstash_sentinel_engine_member_up) == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "etcd member {{ $labels.member }} does not answer"
          description: If another member fails, failover may stop working. See etcd.log in that sentinel's data directory.
      - alert: KvstashEngineFull
        expr: max by (member) (kvstash_sentinel_engine_member_bytes) > 1.5e9
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "etcd member {{ $labels.member }} has {{ $value | humanize1024 }}B of data"
          description: >-
            At 2 GB etcd rejects writes, which makes failover impossible. An external etcd needs
            --auto-compaction-retention, and a periodic etcdctl defrag.
