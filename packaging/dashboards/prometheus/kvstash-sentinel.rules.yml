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
          summary: "{{ $labels.group }} has no leader that answers"
          description: >-
            The sentinels should have changed it by now. Their page (/) and log say what they wait for: mostly there
            is no follower that could lead, or the engine does not answer.
      - alert: KvstashGroupCannotChange
        expr: max by (group) (kvstash_sentinel_can_change) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "if the leader of {{ $labels.group }} fails now, nobody can replace it"
          description: >-
            Too few sentinels live, their engine does not answer, or too few servers do. SENTINEL CKQUORUM says who is
            missing.
      - alert: KvstashGroupWithoutFollower
        expr: sum by (group) (max by (group, follower) (kvstash_sentinel_follower_up)) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }} has no follower that could lead"
          description: If the leader fails now, the group serves nobody, and its newest data may be lost.
      - alert: KvstashFailover
        expr: sum by (group, reason) (increase(kvstash_sentinel_failovers_total{reason!="order"}[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "the leader of {{ $labels.group }} was changed ({{ $labels.reason }})"
          description: The group serves again. The sentinel's page says when, from whom to whom, and for how long nobody led.
      - alert: KvstashLostWrites
        expr: delta(kvstash_sentinel_lost_writes[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.server }} had {{ $value | humanize }} writes that {{ $labels.group }} lacks"
          description: They are in lost-TOKEN.aof in its data directory. docs/high-availability.md says how to run them again.
      - alert: KvstashSentinelDown
        expr: up{job="kvstash-sentinel"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "the sentinel {{ $labels.instance }} does not answer"
          description: The others go on. With one more gone nobody can change a leader.
      - alert: KvstashEngineMemberDown
        expr: max by (member) (kvstash_sentinel_engine_member_up) == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "the engine's member {{ $labels.member }} does not answer"
          description: With one more gone no leader can be changed. etcd.log in that sentinel's data directory says why.
      - alert: KvstashEngineFull
        expr: max by (member) (kvstash_sentinel_engine_member_bytes) > 1.5e9
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the engine's member {{ $labels.member }} has {{ $value | humanize1024 }}B of data"
          description: >-
            At 2 GB etcd takes no more writes, and no leader can be changed. An etcd of your own needs
            --auto-compaction-retention, and now and then etcdctl defrag.
