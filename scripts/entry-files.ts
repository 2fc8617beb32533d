/**
 * The files of each module that other modules may import; all others are private. `folder/*` stands for the files directly in a
 * folder. Before you add a file, see whether the code that needs it belongs in that module.
 */
export const ENTRY_FILES: Readonly<Record<string, string>> = {
  backup: `automatic restore/announce save-settings series
    create job manifest open-backup-store prune store verify tier/attach-tier tier/restore-tier
    tier/stored-topics
    point-in-time restore/backup-source restore/restore restore/saved-batches restore/scope tier/bucket-source
    fetch-batches restore-partition restore/settings parts/share-progress`,
  balancer: `balancer balancer-throttle local-load`,
  base: `* bytes/* collections/* file-threads/file-call file-threads/worker-file-threads
    file-threads/worker-write-thread file-threads/write-thread files/* http-client/http-client logging/*
    process/* scheduling/* text/* workers/*`,
  broker: `* admission/admission audit/audit-log audit/audit-output audit/request-audit
    authentication/address-tickets authentication/first-users authentication/http-credentials
    authentication/outgoing-security authentication/sasl-authenticator authentication/sasl-settings
    authentication/tls-change authentication/tls-settings client-metrics/client-metrics features/feature
    features/problem-monitor membership/* quotas/client-quotas requests/connection-principal
    requests/dispatch requests/fetch-sessions requests/handler-failures requests/handlers
    requests/in-place requests/internal-requests requests/leader-counts requests/listener-apis
    requests/pipelining requests/request-errors requests/request-log requests/request-statistics
    requests/queue-offsets requests/serving-gate requests/share-sessions transactions/marker-writer
    transactions/transaction-verifier`,
  client: `abort api-versions arguments bootstrap broker-connection cluster coordinator-link credentials dependencies
    errors external-codec find-coordinator group-by-topic list-offsets metadata-cache offset-request
    options silent-brokers unreachable admin/* consumer/consumer consumer/consumer-events
    consumer/consumer-options consumer/fetch-request consumer/fetch-session consumer/fetched-batch consumer/fetcher
    consumer/joined-batch consumer/options consumer/read-position consumer/reader
    consumer/assignors/assignor consumer/group/committed-offsets consumer/group/group-settings
    consumer/group/membership consumer/group/partition-sets producer/options producer/pending-batch
    producer/producer producer/producer-events producer/producer-record public/client
    public/received-record public/serializers schemas/cluster-login schemas/find-registry
    schemas/load-schema schemas/own-registry schemas/record-decoder schemas/record-encoder
    schemas/registry-client schemas/registry-contents schemas/registry-errors schemas/registry-import
    schemas/registry-options schemas/registry-types schemas/schema-diff schemas/serdes
    schemas/internal-topics/internal-topics schemas/schema-cache
    queue/job-queue queue/queue queue/queue-setup
    queue/queue-leaders`,
  config: `* container/container-sources container/initial-topics options/http options/log options/sasl`,
  console: `broker-access web-console api/schemas/user-schemas api/schemas/worker-messages api/views/clients
    history/cluster-history history/history`,
  controller: `activation api-error controller delegation-tokens duplicates eligible-leaders internal-topics
    log-directories partition-quota partition-rules queues reassignments registration replica-hosts storable-names
    topic-names`,
  coordinator: `pattern group/group group/group-coordinator group/group-type group/classic/classic-group
    group/modern/modern-group group/modern/partitions group/modern/request-error
    group/modern/consumer/describe group/modern/share/describe group/modern/share/share-group-service
    group/modern/share/share-groups group/modern/streams/describe group/modern/streams/heartbeat
    group/modern/streams/status group/modern/streams/streams-group group/modern/streams/subtopology
    group/offsets/committed-offsets group/offsets/fetch runtime/coordinator runtime/shard
    runtime/shard-state share/share-calls share/share-coordinator share/share-state-client
    share/share-state-store transaction/partitions-by-topic transaction/transaction
    transaction/transaction-coordinator`,
  http: `guards health listener request-error responses router routes settings validation login/access
    login/address-guard login/described-acls login/logins login/sessions login/user-connection
    metrics/exposition metrics/route`,
  inspect: `partition-health checks/access-checks checks/check-cluster checks/clock-checks checks/findings
    checks/group-checks checks/queue-checks checks/tier-checks cluster/* field-filter/field-filter lag/lag-times
    lag/stuck-groups lag/unread-records record-text/input-record record-text/json-line
    record-text/json-record jobs`,
  metadata: `* quorums/check-metadata-log quorums/metadata-log quorums/migrating-quorum
    quorums/quorum-control-records quorums/quorum-state quorums/snapshot-file quorums/raft/ask-node
    quorums/raft/committed-image quorums/raft/describe-quorum quorums/raft/leadership
    quorums/raft/log-batch quorums/raft/log-summary quorums/raft/messages quorums/raft/quorum-history
    quorums/raft/raft-quorum quorums/raft/raft-state quorums/raft/stored-log quorums/raft/voters
    quorums/zookeeper/ensemble-health quorums/zookeeper/quorum-options quorums/zookeeper/zookeeper-quorum`,
  mirror: `control/commands control/coordinator control/frames control/peers control/store control/switch-notes
    copy/copier follow/following login/open-source parts reverse/cut-log reverse/way-back`,
  network: `channel client-places common-version connection connection-limits connection-quotas frame-memory
    frame-reader listener memory-budget peer-certificate probe reply-queue request-order sasl-login
    session-slots tls-acceptor transport upgrade nodes/* oauth/*`,
  node: `check-start live-config node http/broker-status http/http-address http/node-http http/routes
    identity/node-directories identity/node-settings identity/older-metadata`,
  'object-store': `object-store open-object-store operations store-url credentials/msk-tokens`,
  protocol: `codec consumer-protocol error-codes frames message-errors reader schema varint versions apis/*
    codec/interpret state/*`,
  queues: `dead-letters/broker-dead-letters delay/delayed-delivery jobs/job-ledgers
    jobs/add-jobs jobs/job-ledger jobs/job-queries jobs/schedules write-quota
    share/acknowledgement-batches
    share/acquisition share/group-partition share/lost-states share/share-fetch delivery/permits
    share/share-partitions upkeep/*`,
  records: `* compression/codec-numbers compression/codecs`,
  registry: `* checker/schema-checker store/cluster-store store/schema-coordinator store/schema-store
    validation/registry-endpoint validation/schema-codecs validation/topic-schemas restore/schemas-part`,
  repair: `*`,
  replication: `acknowledgements busy-followers fetch-partitions isr-proposals load-batches offset-lookup partition
    partition-fetch partition-roles remote-start replica-config replica-selector replicas replication
    restored-batches served-partition statistics throttle leaders/leaders leaders/topic-follower
    stream/leader-stream fetcher/response-memory`,
  schemas: `check-payloads decimal exact-json format formats framing limits avro/avro-format avro/logical-types
    avro/types protobuf/model protobuf/protobuf-format
    mentions protobuf/generated-code protobuf/well-known cel/condition json-schema/json-schema rules`,
  security: `* oauth/* quotas/* sasl/* tls/certificate-authority tls/distinguished-name tls/principal-mapping
    tls/stores tls/tls-options`,
  storage: `cleaner/cleaning-engine cleaner/log-cleaner cleaner/removal-limits cleaner/worker-engine
    directories/checkpoint-file directories/log-directory directories/log-directory-errors
    directories/log-manager directories/meta-properties directories/process-limits log/descriptor-shortage
    log/leader-epochs log/log log/log-config log/log-files log/log-read log/log-roles log/log-writes
    log/open-log log/partition-metadata log/prepare-append log/segment-copies log/tier-start
    record-work/batch-preparer record-work/record-cost record-work/record-threads
    log/topic-log-config producers/producer-snapshot producers/producer-state producers/transaction-index
    producers/transaction-verification recovery/clean-shutdown recovery/incarnations remote/downloads
    remote/end-notes remote/manifest remote/object-names remote/partition-description remote/range-cache remote/remote-log
    remote/remote-segment remote/resolve-segments remote/scan-partition remote/segment-objects
    remote/segment-source remote/store-notes remote/stored-segment remote/transfer-threads segment/batch-cursor
    segment/binary-search segment/offset-index segment/time-index verify/verify`,
  tier: `missing-store tier tier-figures catalog/catalog catalog/check-records catalog/metadata-records
    removal/dependents catalog/cluster-metadata-topic
    catalog/topic-catalog removal/controller-checks`,
  zookeeper: `connect-string digest-login errors session zookeeper`,
};
