# Alert rules for Prometheus. docs/reference/metrics.md#alerts-and-dashboard explains each.
# Give each cluster a job of its own, with "sluice" in its name.
groups:
  - name: sluice-nodes
    rules:
      - alert: SluiceNotScraped
        expr: absent(up{job=~".*sluice.*"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: No job with "sluice" in its name has a target, so node failures will not trigger alerts.
          description: Fix the scrape job's name or service discovery.

      - alert: SluiceNodeDown
        expr: up{job=~".*sluice.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: Start the node. If it is running, read the error on the Prometheus Targets page, and check sluice.http.listener.

      - alert: SluiceClusterDown
        expr: max by (job) (up{job=~".*sluice.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus cannot scrape any node of {{ $labels.job }}.
          description: Start the nodes. If they are running, check the network. No other alert of this cluster can fire meanwhile.

      - alert: SluiceNodeNotReady
        expr: sluice_node_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running but not serving clients."
          description: Query /health/ready for the reason. Usually the node cannot reach the controllers or is checking its logs.

      - alert: SluiceBrokerDown
        expr: max by (job, broker) (sluice_broker_up) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The cluster {{ $labels.job }} is running without broker {{ $labels.broker }}.
          description: Start the broker, or reconnect it. If it is permanently lost, reassign its replicas with "sluice cluster drain" and remove it with "sluice cluster unregister".

      - alert: SluiceControllerDown
        expr: max by (job, voter) (sluice_quorum_voter_up) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Controller {{ $labels.voter }} of {{ $labels.job }} is not fetching metadata.
          description: Start it, or reconnect it. Stop no other controller until it is back.

      - alert: SluiceNoActiveController
        expr: max by (job) (sluice_quorum_available) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes to the cluster {{ $labels.job }} have probably stopped, because it has no active controller.
          description: Start a majority of the controllers, or of the ZooKeeper servers. /health/quorum of each node gives the reason. Until then, leaders, topics and configs cannot change, and a partition accepts writes with acks=all only while all of its in-sync replicas are running.

  - name: sluice-partitions
    rules:
      - alert: SluicePartitionsOffline
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader, and can be neither written nor read."
          description: Start the brokers with their replicas. "sluice doctor" names them.

      - alert: SluicePartitionsUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are rejecting writes with acks=all, because too few replicas are in sync."
          description: Start the brokers that are down. "sluice cluster describe" shows them.

      - alert: SluicePartitionsUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are under-replicated."
          description: Start the brokers that are down. If all are running, check their disks and network, and "sluice cluster reassignments".

      - alert: SluiceUncleanElection
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A replica of {{ $labels.job }} that was not in sync became a leader. Records may be lost.
          description: When the former leader returns, search its log for "Copied committed records", and send those records again.

  - name: sluice-disks
    rules:
      - alert: SluiceDiskSpaceLow
        expr: sluice_log_directory_free_bytes / sluice_log_directory_capacity_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Only {{ $value | humanizePercentage }} of the disk of {{ $labels.logdirectory }} on {{ $labels.instance }} is free.
          description: Enlarge the disk, shorten the retention of large topics, or move replicas. "sluice cluster log-dirs" shows the sizes.

      - alert: SluiceDiskFull
        expr: sluice_log_directory_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logdirectory }} on {{ $labels.instance }} is rejecting writes because its disk is full."
          description: Enlarge the disk, or delete topics or other files. Writes resume automatically. Do not delete segments by hand.

      - alert: SluiceLogDirectoryOffline
        expr: kafka_log_logmanager_logdirectoryoffline == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logdirectory }} on {{ $labels.instance }} is offline."
          description: Read the error in the broker's log. Repair or replace the disk, and restart the broker.

      - alert: SluiceCompactionFailed
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} logs in {{ $labels.logdirectory }} on {{ $labels.instance }} cannot be compacted, and keep growing."
          description: Search the broker's log for "Cannot compact a log". Stop the broker and check the directory with "sluice log verify".

  - name: sluice-clients
    rules:
      # These errors are the fault of the cluster. Clients cause most others, or get them whenever a leader moves.
      - alert: SluiceRequestsFail
        expr: >-
          sum by (job, request, error) (rate(kafka_network_requestmetrics_errors_total{
          error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|CORRUPT_MESSAGE|NOT_ENOUGH_REPLICAS.*|REQUEST_TIMED_OUT"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.request }} requests to {{ $labels.job }} keep failing with {{ $labels.error }}."
          description: Run "sluice doctor", and read the broker logs. Deal with alerts about brokers and disks first.

      - alert: SluiceLoginsFail
        expr: sum by (job, listener) (rate(kafka_server_socket_server_metrics_failed_authentication_total[2m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Authentication keeps failing on listener {{ $labels.listener }} of {{ $labels.job }}.
          description: Search the broker logs for "Authentication failed" and "TLS handshake failed". Fix the client's configuration, or block its address.

      - alert: SluiceCertificateExpires
        expr: sluice_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of the listener {{ $labels.listener }} on {{ $labels.instance }} has {{ $value | humanizeDuration }} left.
          description: Replace the keystore file. The node reloads it within a minute, without a restart.

      # A group that reads old records and catches up is healthy, also while some of its partitions wait for their turn.
      - alert: SluiceConsumerGroupFallsBehind
        expr: >-
          max by (job, consumergroup, topic)
          (kafka_consumergroup_lag_seconds > 600 and delta(kafka_consumergroup_lag_seconds[5m]) > 0)
          unless sum by (job, consumergroup, topic) (delta(kafka_consumergroup_lag[5m])) < 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}, and is not catching up.
          description: Run "sluice groups describe" for it. Start, fix or add consumers. Delete the group if nobody needs it.

      - alert: SluiceDeadLettersPending
        expr: sum by (job, consumergroup, topic) (sluice_consumergroup_pending_dead_letters) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The group {{ $labels.consumergroup }} has up to {{ $value }} pending dead letters in {{ $labels.topic }}.
          description: Read the reasons with "sluice groups dead-letters {{ $labels.consumergroup }} --topic {{ $labels.topic }}". Fix the cause, then redrive, repair or skip them as docs/guides/dead-letters.md describes.

  - name: sluice-queues
    rules:
      - alert: SluiceQueueJobsWait
        expr: max by (job, sharegroup, topic) (sluice_queue_oldest_waiting_job_age_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The next job of the queue {{ $labels.sharegroup }} in {{ $labels.topic }} has waited for {{ $value | humanizeDuration }}.
          description: Run "sluice queues describe" for it. Start, fix or add workers. Delete the group if nobody needs it.

      # The second part is for a new queue whose counter Prometheus has never seen at 0.
      - alert: SluiceQueueJobsDied
        expr: >-
          sum by (job, sharegroup) (increase(sluice_queue_dead_jobs_total[15m])) > 0
          or (sum by (job, sharegroup) (sluice_queue_dead_jobs_total) > 0
          unless sum by (job, sharegroup) (sluice_queue_dead_jobs_total offset 15m))
        labels: { severity: warning }
        annotations:
          summary: Jobs of the queue {{ $labels.sharegroup }} have failed permanently.
          description: Read the reasons with "sluice queues dead-letters". Fix the cause, then retry the jobs with "sluice queues redrive".

      - alert: SluiceDeadLettersNotWritten
        expr: sum by (job, sharegroup) (sluice_queue_unwritable_dead_letters) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} dead letters of the queue {{ $labels.sharegroup }} cannot be written. The queue stalls if too many are pending."
          description: Run "sluice doctor" to find the cause. Usually the dead-letter topic is missing or rejects writes.

  - name: sluice-features
    rules:
      - alert: SluiceFeatureFails
        expr: sum by (job, instance) (sluice_feature_problems) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports a problem, such as a failing feature, a slow disk or rejected records."
          description: Run "sluice doctor" to find the cause and its remedy.

  - name: sluice-tiered-storage
    rules:
      - alert: SluiceUploadsBehind
        expr: max by (job, topic) (sluice_tier_failing_partitions > 0 or sluice_tier_upload_wait_seconds > 900)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Segments of {{ $labels.topic }} are not reaching the object store and are filling the disks of {{ $labels.job }}.
          description: Run "sluice tier status" to find the cause. The brokers keep each segment until it is uploaded.

      # The other alerts come too late for a disk that fills within minutes.
      - alert: SluiceUploadsFillDisk
        expr: >-
          predict_linear(sluice_log_directory_free_bytes[2m], 1800) < 0 and on (job)
          (sluice_tier_failing_partitions > 0 or sluice_tier_upload_wait_seconds > 60 or sluice_tier_blocked_followers > 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logdirectory }} on {{ $labels.instance }} will be full within 30 minutes, and tiered storage is not keeping up."
          description: Run "sluice tier status" to find the cause. Meanwhile, enlarge the disk or slow the producers down.

      - alert: SluiceFollowersKeepSegments
        expr: sluice_tier_blocked_followers > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot find uploaded segments in its object store, so they stay on its disk."
          description: Run "sluice tier status" to find the cause. All brokers need access to the same store.

      - alert: SluiceBackupOld
        expr: sluice_backup_age_seconds > sluice_backup_max_age_seconds
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The automatic backups of {{ $labels.instance }} are overdue, so a restore from the object store would miss recent changes."
          description: Run "sluice doctor" to find the cause.

      - alert: SluiceTierCacheDiskFull
        expr: sluice_tier_cache_disk_full == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot read records from tiered storage because its cache disk is full."
          description: Free some space there, or move the cache with sluice.remote.storage.cache.dir.

      - alert: SluiceRemoteObjectCorrupt
        expr: increase(sluice_tier_corrupt_reads_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found an object corrupt or missing, and cannot serve its records."
          description: Run "sluice doctor", which names the object. Restore an intact copy, or move the consumers past its offsets.

      - alert: SluiceTierShared
        expr: sluice_tier_shared == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found objects of another cluster with the same ids, and has stopped deleting from its store."
          description: Run "sluice doctor", which names an object and the remedy. Immediately stop any cluster running on cloned disks, because it may delete objects.

      - alert: SluiceTieredLogLost
        expr: sluice_tier_lost_logs > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Partitions on {{ $labels.instance }} have lost all replicas, and only the object store has their earlier records.
          description: Run "sluice doctor", which gives the command that restores them. The records are deleted when retention.ms expires.

      - alert: SluiceMirrorBehind
        expr: count by (job, mirror) (sluice_mirror_lag_seconds > 300 or sluice_mirror_partitions{state=~"waiting|failed"} > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The mirror {{ $labels.mirror }} is more than 5 minutes behind, or cannot replicate.
          description: Run "sluice doctor", which names the topics, the reason and the remedy.
