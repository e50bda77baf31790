# Alert rules for Prometheus. The annotation `runbook` of each rule says what it means, where to look and what to do.
# Severity critical: act now; warning: act today. The rules expect the job name lance for the nodes.
groups:
  - name: lance
    rules:
      - alert: LanceNodeDown
        expr: up{job="lance"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"
          runbook: >-
            The metrics of the node cannot be read. Check whether its process is running, and read the end of its log.
            Exit code 2 means an invalid configuration, 10 a full disk. A cluster of three nodes works without one
            node, but not without two: do not stop another node meanwhile. If the disk is lost, start the node with an
            empty data directory; its replicas are rebuilt automatically.
      - alert: LanceNoMajority
        expr: lance_cluster_quorum_available == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not connected to a majority of its cluster"
          runbook: >-
            No batch is acknowledged in mode L2, and topics cannot be changed. Find the nodes that are down or
            disconnected (lnc cluster nodes), and start them with their own data directories. Never start several
            nodes with empty directories at the same time: data that only they had is lost.
      - alert: LanceRequestsStalled
        expr: lance_stall_seconds > 0
        labels: {severity: critical}
        annotations:
          summary: "requests on {{ $labels.instance }} have waited for {{ $value | humanizeDuration }}: {{ $labels.cause }}"
          runbook: >-
            A read, a batch or another request has waited for over 12 s longer than its client asked for. lnc cluster
            health explains the cause and says what to do. The event requests_stalled in the log of the node names the
            partition or the request that has waited longest.
      - alert: LanceNodesMissing
        expr: lance_cluster_healthy_nodes < lance_cluster_nodes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to all nodes of its cluster"
          runbook: >-
            The cluster works, with fewer replicas than configured. lnc cluster nodes shows the nodes that are not
            connected; the log has the reason (peer_not_reached, peer_refused). Remove a node that will not return:
            lnc cluster drain, then lnc cluster remove.
      - alert: LanceDegraded
        expr: max by (job, kind) (lance_health_findings) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the cluster has a problem: {{ $labels.kind }} ({{ $value }})"
          runbook: >-
            lnc cluster health names the nodes, topics or partitions, and the command that helps. Until it is solved,
            the next failure may cost more: stop a node only if lnc cluster health --stop allows it.
      - alert: LancePeersRefused
        expr: >-
          sum by (job, reason) (increase(lance_peer_refusals_total{reason!~"duplicate|incarnation"}[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "connections between nodes are rejected: {{ $labels.reason }}"
          runbook: >-
            A node has the wrong id, cluster name, certificate or data directory, or a machine outside the cluster
            connects to the port for nodes. The event peer_refused in the log has the address and the reason. After a
            disk was replaced, the reason identity is normal until the cluster has removed the old replicas.
      - alert: LanceLeadersChange
        expr: changes(lance_cluster_current_term[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "the cluster elects new leaders repeatedly"
          runbook: >-
            Each election stops writes for about a second. Usual causes: a machine that stalls (CPU, memory, a disk
            that needs seconds for a flush), or packet loss. Check the flush latency of the nodes and their CPU
            limits. On slow machines, raise cluster.election_ms.
      - alert: LanceFollowersBehind
        expr: lance_replication_lag_seconds > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a follower of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}"
          runbook: >-
            Until the follower has caught up, the loss of another node can cost the majority. This is normal while a
            node is being rebuilt. Otherwise compare disks and networks of the nodes: the slow node has the higher
            flush latency.
      - alert: LanceNoMajorityInTime
        expr: rate(lance_quorum_failures_total[5m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "batches on {{ $labels.instance }} fail with OUTCOME_UNKNOWN"
          runbook: >-
            A majority did not have the batches on disk within cluster.quorum_timeout_ms. Producers send them again;
            only idempotent producers avoid duplicates. Find missing or slow nodes as for LanceNodesMissing and
            LanceFollowersBehind.
      - alert: LanceWritesRefused
        expr: lance_disk_watermark == 2
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects producers: its disk is full"
          runbook: >-
            Reading and deleting still work, and writes resume automatically when there is free space. Reduce the
            retention of the largest topics (lnc topic set), delete topics, or enlarge the disk.
      - alert: LanceDiskFills
        expr: lance_disk_watermark == 1 or predict_linear(lance_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is nearly full, or will be full within a day"
          runbook: >-
            At disk.stop_writes producers are rejected. Check that topics have a size limit (lnc topic describe), and
            that the sum of these limits, times the number of replicas, fits on the disks. Otherwise enlarge the
            disks. For a tiered topic the local retention counts, as long as its uploads work (lnc remote status).
      - alert: LanceLogFenced
        expr: lance_fenced_logs > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has read-only logs after a failed write"
          runbook: >-
            A write or flush failed, so the content of the disk is uncertain. The events log_fenced have the log and
            the error. Check the disk first. On a single node, then run the lnc topic unfence that the event names.
            In a cluster another node leads meanwhile, and the replica recovers automatically when the disk works.
      - alert: LanceWalFails
        expr: increase(lance_wal_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not create or write a write-ahead log"
          runbook: >-
            No record is lost, but each partition flushes alone until the node has a new write-ahead log, which is
            slow with many partitions. The node retries every 5 s. The events wal_failed and wal_not_created have the
            error. Check the disk and its free space, and that no other program deletes files in the directory wal.
      - alert: LanceDataDamaged
        expr: lance_damaged_batches > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} corrupted batches"
          runbook: >-
            The disk returned other data than was written. Reads of these batches fail; all other data stays readable.
            The events batch_damaged have the positions. Replace the disk. In a cluster, start the node with an empty
            data directory; its replicas are rebuilt from intact ones. On a single node, use lnc segment verify and
            lnc segment repair.
      - alert: LanceRecordsMissing
        expr: lance_missing_records > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} records whose files another program deleted"
          runbook: >-
            Files in the data directory were deleted while the node was stopped. The events records_missing name the
            partitions. Find the program, for example a cleaning job. Stop the node, put the files back and start it.
            Without them consumers pass over these records. In a cluster the replica is rebuilt from the others.
      - alert: LanceFlushesSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(lance_io_flush_latency_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the flushes on {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}"
          runbook: >-
            An acknowledgement waits for a flush of the disk. Check for other programs that use the same disk, a
            throttled cloud volume, or a failing disk. lance doctor measures the flush latency.
      - alert: LanceNodeSaturated
        expr: >-
          lance_memory_saturation_ratio > 0.95 or lance_queue_saturation_ratio > 0.95
          or lance_connection_saturation_ratio > 0.95
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no free buffers, queues or connections"
          runbook: >-
            Clients have to wait, but no data is lost. The dashboard of the node shows which of the three is used up:
            add memory (io.buffer_bytes), CPUs, or connections (node.memory_bytes, network.max_connections). Quotas limit a single client
            that uses too much.
      - alert: LanceShareFills
        expr: lance_client_state_saturation_ratio{kind=~"groups|transactional_ids|producers|partitions"} >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the share for {{ $labels.kind }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          runbook: >-
            When the share is full, the node rejects new groups, ids, producers or partitions of all clients; existing
            ones continue. lnc cluster health names the largest user and the remedy. Delete what is unused, let groups
            expire (groups.retention_s), or raise node.memory_bytes.
      - alert: LanceCertificateEnds
        expr: lance_tls_certificate_expiry_seconds != 0 and lance_tls_certificate_expiry_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; negative: it has expired"
          runbook: >-
            Replace the files tls.cert and tls.key with renewed ones: they are loaded within a second, without a
            restart. Clients and other nodes reject an expired certificate.
      - alert: LanceFilesNotTaken
        expr: >-
          increase(lance_tls_reload_failures_total[15m]) > 0
          or increase(lance_auth_reload_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load changed certificates, tokens or rules"
          runbook: >-
            The previous ones stay in use, including tokens and rules that you removed. The log has the error in the
            file. Check files with lance --check before you replace them.
      - alert: LanceStrangersKnock
        expr: sum by (job, reason) (rate(lance_auth_failures_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "clients are rejected continuously: {{ $labels.reason }}"
          runbook: >-
            A client uses an old token, a rule is missing, or an unknown client tries to get access. The audit lines
            of the log have identity, command and topic. lnc acl check shows what the rules allow.
      - alert: LanceVersionsDiffer
        expr: count by (job) (count by (job, version, commit) (lance_build_info)) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "nodes run different versions"
          runbook: >-
            This is normal during an upgrade. If it lasts, the upgrade is not finished: see which nodes run the old
            version (lnc cluster nodes) and why they were not restarted.
      - alert: LanceTransactionOpen
        expr: lance_transaction_oldest_age_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "a transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}"
          runbook: >-
            Readers of committed records get nothing newer from its partitions. lnc transaction list shows its id,
            timeout and partitions. If its producer is gone for good, end it with lnc transaction abort. Do not abort
            the transaction of a Flink job that will be restored: the job commits it then. Raise the limit of this
            rule above your longest checkpoint interval. For a transaction that is committing or aborting, see lnc
            cluster health.
      - alert: LanceCompactionBlocked
        expr: lance_compaction_blocked_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact {{ $value }} partitions"
          runbook: >-
            The partitions grow, and deleted keys stay on the disk. lnc cluster health names a partition and the
            cause: too little disk space for an output file, a corrupted batch, or a failed read or write. The node
            retries automatically, and no record is lost.
      - alert: LanceGroupLags
        expr: lance_consumer_group_max_lag_seconds > 900 and on (group) lance_consumer_group_members > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          runbook: >-
            The group has consumers, but they are stuck or too slow. lnc cluster health names the cause and the
            remedy, and lnc group describe shows the lag of each partition. The rule needs the path /metrics/groups.
      - alert: LanceRetentionOvertakes
        expr: lance_consumer_group_retention_left_seconds >= 0
        labels: {severity: warning}
        annotations:
          summary: "retention deletes unread records of the consumer group {{ $labels.group }} in {{ $value | humanizeDuration }}"
          runbook: >-
            Start or repair the consumers of the group. To gain time, let retention wait for it with
            lnc topic set TOPIC --keep-for GROUP; lnc cluster health prints that command for the topic at risk.
      - alert: LanceGroupMissedRecords
        expr: lance_consumer_group_last_gap_timestamp_seconds > 0 and time() - lance_consumer_group_last_gap_timestamp_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: "the consumer group {{ $labels.group }} has missed records"
          runbook: >-
            lnc group describe lists the ranges with time and cause. Tell the owners of the group: deleted records
            return only from their source or from a backup. lnc topic set --keep-for prevents gaps by retention.
      - alert: LanceTeeStuck
        expr: lance_tees_retrying > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tees of {{ $labels.instance }} cannot deliver"
          runbook: >-
            lnc tee list shows the tees and their last error. No records are lost as long as retention keeps them:
            raise it (lnc topic set --max-age, --max-bytes) if the target is unavailable for long. Pause or delete a
            tee that is no longer needed.
      - alert: LanceMirrorBehind
        expr: lance_mirror_age_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the copy of link {{ $labels.link }} on {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          runbook: >-
            A fail-over would lose the newer records. lnc mirror status names the cause and the remedy. Without one,
            the link is too slow: check its --rate, the network, the quotas at the source and the disks here.
      - alert: LanceMirrorStopped
        expr: lance_mirror_topics{state="stopped"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "link {{ $labels.link }} has stopped copying {{ $value }} topics"
          runbook: >-
            lnc mirror status names the cause. The records here stay readable, and may be the only ones.
            lnc mirror recopy deletes them and copies the topic again; lnc mirror failover keeps them.
      - alert: LanceMirrorGap
        expr: increase(lance_mirror_gap_records_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the source of link {{ $labels.link }} has deleted records before they were copied"
          runbook: >-
            lnc mirror status lists the ranges. Tell the readers of these topics. A longer retention at the source,
            or a higher --rate of the link, prevents further gaps.
      - alert: LanceBucketFails
        expr: lance_remote_failing_seconds > 0 or lance_remote_backlog_age_seconds > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "requests of {{ $labels.instance }} to the bucket fail, or its uploads lag"
          runbook: >-
            Producers and readers of local records are not affected, but tiered topics free no disk space, and a
            restore would lack the newer records. lnc cluster health names the answer of the store, the oldest waiting
            segment, and the day on which the disk is full. The node retries automatically.
      - alert: LanceBucketReadOnly
        expr: lance_remote_writable == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not write to the bucket"
          runbook: >-
            The node uploads nothing, and frees no disk space. lnc remote status shows its standing: it lacks the
            section [remote], cannot read the owner of the bucket, waits for the end of an upgrade, or is not the
            owner. After a restore, run lnc remote adopt, but only if no other cluster uses the bucket.
      - alert: LanceBucketStateOld
        expr: lance_remote_state_age_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the state that {{ $labels.instance }} stores in the bucket is {{ $value | humanizeDuration }} old"
          runbook: >-
            A restore from the bucket would lack the newer changes of topics, users and offsets. lnc cluster health
            names the cause. Raise the limit of this rule if remote.state_s is above 5 minutes.
      - alert: LanceObjectUnreadable
        expr: lance_remote_unreadable_segments > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $value }} segments from the bucket"
          runbook: >-
            Their objects are missing or corrupted, and consumers fail at these records. Check the lifecycle rules of
            the bucket, and restore the objects from their versions. lnc cluster health names the records, and prints
            the lnc topic delete-records that accepts the loss.
