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
          description: The exporter is part of the server, so the server is down or unreachable.
      - alert: KvstashSavesFail
        expr: redis_rdb_last_bgsave_status == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "the last snapshot of {{ $labels.instance }} failed"
          description: See the server log for the cause. With stop-writes-on-bgsave-error, write commands are refused.
      - alert: KvstashLogFails
        expr: redis_aof_last_write_status == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "the append-only file of {{ $labels.instance }} cannot be written"
          description: Write commands are refused until this is fixed. See the server log; usually the disk is full.
      - alert: KvstashLogPaused
        expr: avg_over_time(kvstash_aof_paused[10m]) > 0.5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the append-only file of {{ $labels.instance }} is paused most of the time"
          description: >-
            A crash of the machine would lose the writes since the last snapshot. kvstash_aof_paused in INFO and the
            server log name the cause. See docs/persistence.md.
      - alert: KvstashDiskLate
        expr: kvstash_log_unsynced_seconds > 5
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "writes on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} to be synced to disk"
          description: With appendfsync everysec one second is normal. Unsynced writes are lost if the machine fails.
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
            At the limit, maxmemory or about seven eighths of the region, commands that need memory are refused, because of
            maxmemory-policy noeviction. Raise maxmemory or region-size.
      - alert: KvstashRefusesWrites
        expr: increase(kvstash_refused_writes_total[5m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has refused {{ $value | humanize }} commands (cause: {{ $labels.limit }})"
          description: >-
            memory: maxmemory is reached, or the region is full; raise maxmemory or region-size, or evict keys with
            maxmemory-policy. disk: a snapshot or the append-only file cannot be written; see the server log. The
            server's own page (/) names the limit.
      - alert: KvstashRestoreUnfinished
        expr: kvstash_restoring > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} answers LOADING, because a restore has not finished"
          description: >-
            If kvstash-cli restore is not running any more, run it again, with the backup or with the file that has
            kept the former data.
      - alert: KvstashSecondSiteBehind
        expr: kvstash_move_lag_seconds > 60
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The copy on {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          description: >-
            kvstash-cli move has stopped, cannot reach the first site, or is too slow; see its log. If the first site
            is lost, docs/second-site.md has the steps.
      - alert: KvstashBackupOld
        expr: >-
          time() - (kvstash_backup_timestamp_seconds
          or kube_cronjob_status_last_successful_time{cronjob=~".*kvstash.*-backup"}
          or kube_cronjob_created{cronjob=~".*kvstash.*-backup"}) > 26 * 3600
        labels: {severity: ticket}
        annotations:
          summary: "The last whole backup of {{ or $labels.cronjob $labels.instance }} is {{ $value | humanizeDuration }} old"
          description: See the output of the backup's job. docs/backups.md shows where the metric comes from.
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
          summary: "{{ $labels.instance }} cannot reach its primary {{ $labels.master_host }}:{{ $labels.master_port }}"
          description: >-
            Its data is stale, and promoting it would lose writes. See the server log; a large full
            sync can take a while.
      - alert: KvstashReplicaDiverged
        expr: increase(kvstash_replica_divergences_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} could not run a command from its primary and needed a full sync"
          description: >-
            Its data differed from the primary's, or it does not support the command. The log names it. While that
            repeats, the replica does a full sync up to once a minute, and its data is stale in between.
      - alert: KvstashDataReplaced
        expr: kvstash_replaced_files > 0 or increase(kvstash_replaced_failures_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A full sync replaced data on {{ $labels.instance }} that its primary may lack"
          description: >-
            The log names the snapshot that keeps them, or says why there is none. Import what is missing, and
            delete the file. See docs/replication.md.
      - alert: KvstashWritesWaiting
        expr: kvstash_write_quorum_waiting == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "write-quorum has stopped the writes of {{ $labels.instance }} or its shard"
          description: >-
            Start the nodes that write_quorum_waits_for names in INFO replication. The status page says how to go
            on without them. See docs/failures.md.
      - alert: KvstashShardHasOneCopy
        expr: kvstash_write_quorum_copies == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No replica is in sync in the shard of {{ $labels.instance }}"
          description: >-
            New writes have one copy, and the shard stops if its primary fails. Start or add a replica, or repair
            its link. See docs/failures.md.
      - alert: KvstashInSyncInactive
        expr: kvstash_write_quorum_inactive == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "A failover of {{ $labels.instance }} or its primary may lose writes"
          description: >-
            write_quorum_reason in INFO replication says why, and the status page what to do. See docs/failures.md.
      - alert: KvstashLogCommandsSkipped
        expr: kvstash_aof_load_skipped_commands > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} skipped {{ $value | humanize }} commands of its append-only file"
          description: They failed during loading. The log lists them and shows where the original file is kept.
      - alert: KvstashCertificateExpires
        # A short-lived certificate is renewed when a third of its lifetime is left.
        # A list of CAs often keeps expired ones that nobody needs.
        expr: >-
          kvstash_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          unless kvstash_tls_certificate_expiry_timestamp_seconds - time()
          >= kvstash_tls_certificate_lifetime_seconds / 4
          unless kvstash_tls_certificate_expiry_timestamp_seconds{certificate="ca"} < time()
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the {{ $labels.certificate }} certificate of {{ $labels.instance }} has less than 7 days left"
          description: >-
            Renew it, and send SIGHUP unless tls-auto-reload-interval is set. If the files are new already,
            the log says why they are not in use.
      - alert: KvstashIndexingFailures
        expr: delta(kvstash_search_indexing_failures[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has left keys out of a search index"
          description: A value does not fit its field. FT.INFO names the last such key and the reason.
      - alert: KvstashProcessesDie
        expr: sum by (instance, process) (increase(kvstash_process_restarts_total[1h])) > 2
        labels: {severity: ticket}
        annotations:
          summary: "processes '{{ $labels.process }}' of {{ $labels.instance }} keep crashing"
          description: Each is restarted within milliseconds, and no acknowledged write is lost. See the server log.
      - alert: KvstashErrors
        expr: rate(redis_total_error_replies[5m]) / rate(redis_commands_processed_total[5m]) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the commands of {{ $labels.instance }} return an error"
          description: redis_errors_total shows which errors, redis_commands_failed_calls_total which commands.
