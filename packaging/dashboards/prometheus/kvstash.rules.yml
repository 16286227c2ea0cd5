# What somebody should look at. page: now; ticket: on the next working day.
groups:
  - name: kvstash
    rules:
      - alert: KvstashDown
        expr: up{job="kvstash"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The exporter is a process of the server, so the server is down, or the network between.
      - alert: KvstashSavesFail
        expr: redis_rdb_last_bgsave_status == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "the last snapshot of {{ $labels.instance }} failed"
          description: The log says which file and why. With stop-writes-on-bgsave-error commands that write are refused.
      - alert: KvstashLogFails
        expr: redis_aof_last_write_status == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "the append-only file of {{ $labels.instance }} cannot be written"
          description: Commands that write are refused until it can. The log says why; mostly the disk is full.
      - alert: KvstashDiskLate
        expr: kvstash_log_unsynced_seconds > 5
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "changes of {{ $labels.instance }} are {{ $value | humanizeDuration }} late on the disk"
          description: With appendfsync everysec a second is usual; so much would be lost with the machine.
      - alert: KvstashMemoryNearlyFull
        expr: >-
          (redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          or kvstash_region_taken_bytes / kvstash_region_limit_bytes > 0.9)
          unless on (instance) redis_instance_info{maxmemory_policy!="noeviction"}
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its memory in use"
          description: >-
            At the limit, maxmemory or the region's size, commands that need memory are refused, because of
            maxmemory-policy noeviction. Raise maxmemory, or region-size and start anew.
      - alert: KvstashRefusesWrites
        expr: increase(kvstash_refused_writes_total[5m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has refused {{ $value | humanize }} commands for want of {{ $labels.limit }}"
          description: >-
            memory: maxmemory is reached, or the region is full; raise maxmemory or region-size, or let keys go by
            maxmemory-policy. disk: a snapshot or the append-only file cannot be written; the log says why. The
            server's own page (/) names the limit.
      - alert: KvstashRefusesConnections
        expr: increase(redis_rejected_connections_total[5m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has refused {{ $value | humanize }} connections"
          description: There are more clients than maxclients.
      - alert: KvstashLinkBroken
        expr: redis_master_link_up == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not reach its master {{ $labels.master_host }}:{{ $labels.master_port }}"
          description: >-
            Its data are old, and it cannot take the master's place without a loss. The log says why; a large full
            copy takes its time.
      - alert: KvstashReplicaDiverged
        expr: increase(kvstash_replica_divergences_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} could not run a command of its master, and needed a full copy"
          description: >-
            Its data differed from the master's, or it lacks the command. The log names the command. While that
            repeats, the replica takes a full copy up to once a minute, and its data are old in between.
      - alert: KvstashLogCommandsSkipped
        expr: kvstash_aof_load_skipped_commands > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has left out {{ $value | humanize }} commands of its append-only file"
          description: They failed when the file was loaded. The log names them, and the name under which the file is kept.
      - alert: KvstashProcessesDie
        expr: sum by (instance, process) (increase(kvstash_process_restarts_total[1h])) > 2
        labels: {severity: ticket}
        annotations:
          summary: "processes '{{ $labels.process }}' of {{ $labels.instance }} die again and again"
          description: Each has a successor within milliseconds, and nothing acknowledged is lost; the log has their last words.
      - alert: KvstashErrors
        expr: rate(redis_total_error_replies[5m]) / rate(redis_commands_processed_total[5m]) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the commands of {{ $labels.instance }} end with an error"
          description: redis_errors_total tells which errors, redis_commands_failed_calls_total which commands.
