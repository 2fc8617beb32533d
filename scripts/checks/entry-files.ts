/**
 * The files of each module that other modules may import; all others are private. `folder/*` stands for the files directly in a
 * folder. Before you add a file, see whether the code that needs it belongs in that module.
 */
export const ENTRY_FILES: Readonly<Record<string, string>> = {
  'common/base': `* bytes/* collections/* files/* http-client/http-client logging/* node-internals/* process/*
    scheduling/* text/*`,
  'common/config-names': `*`,
  'common/network': `channel common-version frame-memory frame-reader memory-budget sasl-login shadowed-port tls-acceptor transport
    host-resolver upgrade oauth/*`,
  'common/protocol': `codec consumer-protocol error-codes frames message-errors reader schema varint versions apis/*
    codec/interpret state/*`,
  'common/records': `* compression/codec-numbers compression/codecs compression/free-output`,
  'common/schemas': `check-payloads decimal exact-json format formats framing limits mentions opaque-objects rules avro/avro-format
    avro/logical-types avro/types cel/condition cel/times json-schema/json-schema protobuf/generated-code
    protobuf/model protobuf/protobuf-format protobuf/well-known protobuf/well-known-values avro/unions
    json-schema/schema-node json-schema/values`,
  'common/security': `* oauth/* quotas/* sasl/* tls/certificate-authority tls/distinguished-name
    tls/principal-mapping tls/public-authorities tls/stores tls/tls-options`,
  'client/admin': `*`,
  'client/base': `*`,
  'client/cluster': `api-versions broker-connection cluster committed-offsets coordinator-link
    dependencies find-coordinator list-offsets metadata-cache offset-request pending-output retry-policy silent-brokers
    stalled-leader transactional-consumer unreachable`,
  'client/consumer': `assignment/assigned-partition consumer-core consumer-counters consumer-events consumer-options fetching/fetch-errors
    fetching/fetch-request fetching/fetch-session fetching/fetched-batch fetching/fetcher fetching/joined-batch fetching/options fetching/read-position fetching/reader
    delivery/received-batch delivery/received-record delivery/record-delivery assignors/assignor group/group-settings
    fetching/stable-ends group/membership group/partition-sets group/reactions group/subscribed-topics
    handlers/batch-copies handlers/batch-task handlers/calling-handler handlers/handled-records handlers/handler-call
    handlers/dead-letter-writer handlers/lead-limit handlers/run-options handlers/task handlers/task-processor`,
  'client/producer': `options partitioner pending-batch producer-core producer-events producer-record read-process-write
    send-buffer sender`,
  'client/public': `client producing-client startup-check admin/admin admin/admin-arguments admin/cluster-state
    admin/mirror-arguments admin/reassignment-plan`,
  'client/queue': `job job-lookup job-queue job-record queue queue-definition queue-leaders queue-options queue-setup schedules
    admin/dead-letter-topic admin/dead-letters admin/limits admin/queue-counts admin/queues admin/redrive
    admin/count-dead-letters admin/dead-letter-log admin/redrive-destinations admin/redrive-progress admin/redrive-request`,
  'client/schemas': `cluster-credentials copy-value find-registry load-schema built-in-registry protobuf-types record-decoder
    record-encoder registry-client registry-contents registry-errors registry-import registry-options registry-types
    schema-cache schema-diff schema-reads schema-sends serde-settings serdes snapshots
    internal-topics/internal-topics`,
  'client/share': `acknowledgements broker-support limits record-lock share-consumer share-fetcher share-record start-at-earliest`,
  'client/telemetry': `consumer-tracing metrics-pusher open-telemetry standard-metrics traced-producer`,
  'client/typed': `consumer handler-runner producer`,
  'server/backup': `automatic create job leader-log loss-names manifest open-backup-store point-in-time prune
    restore-partition save-settings series store verify parts/share-progress restore/announce restore/backup-source
    restore/choose-source restore/other-backups restore/restore restore/saved-batches restore/scope restore/settings
    restore/shared-store tier/attach-tier tier/bucket-source tier/newer-uploads tier/restore-tier tier/stored-topics`,
  'server/balancer': `balancer balancer-throttle local-load`,
  'server/broker': `* admission/admission audit/audit-log audit/audit-output audit/request-audit
    authentication/address-tickets authentication/first-users authentication/http-credentials
    authentication/outgoing-security authentication/sasl-authenticator authentication/sasl-settings
    authentication/tls-change authentication/tls-settings client-metrics/client-metrics features/feature
    features/problem-monitor links/* membership/* quotas/client-quotas requests/connection-principal requests/dispatch
    requests/element-limit requests/error-response requests/fast-path requests/fetch/fetch-sessions
    requests/handler-failures requests/handlers
    requests/internal-requests requests/leader-counts requests/listener-apis requests/pipelining
    requests/queue-offsets requests/request-errors requests/request-log requests/request-statistics
    requests/serving-gate requests/share-sessions transactions/marker-writer transactions/transaction-verifier`,
  'server/config': `* container/container-sources container/initial-topics options/http options/log options/sasl`,
  'server/connections': `client-places connection connection-limits connection-quotas listener peer-certificate probe
    reply-queue request-order session-slots nodes/*`,
  'server/controller': `activation api-error controller default-replication delegation-tokens duplicates
    eligible-leaders internal-topics log-directories min-isr-feature partition-quota partition-rules queues reassignments
    registration replica-hosts storable-names topic-names`,
  'server/coordinator': `pattern group/classic/classic-group group/classic/member group/classic/rebalance group/group
    group/group-coordinator group/group-shard group/group-type group/member-connection group/modern/consumer/consumer-groups
    group/modern/consumer/describe group/modern/modern-group group/modern/partitions group/modern/request-error
    group/modern/share/describe group/modern/share/share-group-service group/modern/share/share-groups
    group/modern/streams/describe group/modern/streams/heartbeat group/modern/streams/status
    group/modern/streams/streams-group group/modern/streams/subtopology group/offsets/committed-offsets
    group/modern/consumer/consumer-group group/offsets/expiry
    group/offsets/fetch runtime/coordinator runtime/shard runtime/shard-state share/share-calls
    share/share-coordinator share/share-state-client share/share-state-store transaction/partitions-by-topic
    transaction/transaction transaction/transaction-coordinator`,
  'server/http': `guards health listener request-error responses router routes settings validation login/access
    login/address-guard login/described-acls login/logins login/sessions login/user-connection metrics/exposition
    metrics/route`,
  'server/inspect': `lag partition-health unread-records`,
  'server/metadata': `* quorums/check-metadata-log quorums/metadata-log quorums/migrating-quorum
    quorums/quorum-control-records quorums/quorum-state quorums/raft/ask-node quorums/raft/committed-image
    quorums/raft/describe-quorum quorums/raft/leadership quorums/raft/log-batch quorums/raft/log-summary
    quorums/raft/messages quorums/raft/quorum-history quorums/raft/raft-quorum quorums/raft/raft-state
    quorums/raft/stored-log quorums/raft/voters quorums/snapshot-file quorums/zookeeper/ensemble-health
    quorums/zookeeper/quorum-options quorums/zookeeper/zookeeper-quorum`,
  'server/mirror': `parts control/commands control/coordinator control/frames control/peers control/store
    control/cutover-notes fetch/mirror-fetcher-manager follow/following source/open-source`,
  'server/node': `check-start live-config node backups/local-transport http/broker-status http/http-address
    http/node-http http/routes identity/node-directories identity/node-settings identity/older-metadata`,
  'server/object-store': `object-store open-object-store operations store-url credentials/msk-hosts
    credentials/msk-tokens`,
  'server/queues': `share-partitions byte-quota dead-letters/broker-dead-letters dead-letters/dead-letter-target delay/delayed-delivery
    delivery/permits group-partition/acknowledgement-batches group-partition/group-partition
    group-partition/share-fetch jobs/add-jobs jobs/job-ledger jobs/job-ledgers jobs/job-queries jobs/retry-job
    jobs/schedule-times jobs/schedules share/idle-counts share/lost-states maintenance/*`,
  'server/registry': `* checker/schema-checker restore/schemas-part store/cluster-store store/schema-coordinator
    store/earlier-schemas store/schema-store store/stored-schemas
    validation/registry-endpoint validation/schema-codecs validation/topic-schemas`,
  'server/replication': `partition partition-roles partition-state replica-config replicas replication restored-batches
    served-partition statistics throttle follower/response-memory follower/tier-start leader/acknowledgements
    leader/busy-followers leader/isr-proposals reads/fetch-partitions reads/load-batches reads/offset-lookup
    reads/partition-fetch reads/replica-selector routing/leaders routing/topic-follower stream/leader-stream`,
  'server/state': `config-policies marked-configs sluice-state topic-policy earlier-releases/plain-queues
    earlier-releases/rejected-directories`,
  'server/storage': `formats logs remote-objects remote-transfers schedulers verify/verify`,
  'server/system': `* file-threads/copy-range file-threads/file-call file-threads/shared-frames
    file-threads/worker-file-threads file-threads/worker-write-thread file-threads/write-thread
    files/* process/* scheduling/* workers/*`,
  'server/tier': `missing-store tier tier-stats catalog/catalog catalog/check-records
    catalog/cluster-metadata-topic catalog/metadata-records catalog/topic-catalog removal/controller-checks
    removal/dependents`,
  'server/zookeeper': `connect-string digest-md5 errors session zookeeper`,
  testing: `test-cluster control/call-server control/control-server control/controlled-cluster`,
  'tools/console': `broker-access web-console api/schemas/user-schemas api/schemas/worker-messages api/views/clients
    history/cluster-history history/cluster-sampler history/history`,
  'tools/inspect': `job-search jobs narrowest-remedy redrive-groups checks/access-checks checks/check-cluster
    checks/command-text checks/retention-checks checks/stuck-advice
    checks/clock-checks checks/dead-letter-checks checks/findings checks/group-checks checks/incidents checks/queue-checks checks/tier-checks
    cluster/* field-filter/field-filter lag/blocking-transactions lag/lag-times lag/stuck-groups
    record-text/csv-header record-text/csv-reader record-text/input-limits record-text/input-record record-text/until-aborted
    record-text/json-escapes record-text/json-line record-text/json-record views/group views/queue views/quotas
    views/dead-letters record-text/workbooks
    views/reassignment-throughput views/reassignment-progress record-text/csv-line record-text/csv-report
    views/transaction plans/* record-text/input-reader record-text/is-text record-text/unchecked-patterns search/*`,
  'tools/repair': `*`,
};
