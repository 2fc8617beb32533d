/**
 * Generates docs/internals/formats.md from `SLUICE_STATE`. The descriptions are kept here so that brokers do not load
 * them.
 */
import { FOREIGN_CONFIGS, SLUICE_STATE, type StateRow } from '../../src/server/state/sluice-state.ts';
import { table, writeGenerated } from './generated-page.ts';

type Place = keyof typeof SLUICE_STATE;
type Section<P extends Place> = {
  readonly title: string;
  readonly intro?: string;
  readonly rows: Record<(typeof SLUICE_STATE)[P][number][0], string>;
};

const HEAD = `# Sluice-specific storage formats

Sluice stores records and metadata in Kafka's formats. This page lists all the additional state that Sluice persists. The
page is generated from \`src/server/state/sluice-state.ts\`. To add an entry, see
[Add persistent state](recipes.md#add-persistent-state).

| Column | Meaning |
|---|---|
| Owner, codec | The module that manages the state, and the encoding that it uses. |
| Copied by | Whether backups, mirrors or both copy the state to another cluster. |
| Lost | What happens if this state is lost while all other data is intact. |
| Older | What happens if this state is older than the rest of the data. |
| Copied | What happens if this state is copied to a different cluster, topic or group. |
| Kafka | Whether the state survives running Apache Kafka on the same data. Kafka never acts on Sluice-specific state. |

| Outcome | Node behavior |
|---|---|
| repaired | The node silently rewrites the state or removes the incorrect copy. |
| reported | The node starts and logs a warning or an error. |
| refused | The node fails to start or to elect a controller, and reports the reason. |
| accepted | The node silently uses whatever state it finds. Any behavior that depended on lost state no longer applies. |
| - | The failure cannot affect this state in isolation, or has no effect. |

The tests in \`test/integration/sluice-state\` verify the Lost, Older and Copied columns on a single node. A few cases are instead
covered by a reference to another test, or by starting a node that never had the state. The remaining columns are based on
code inspection.
`;

const SECTIONS: { readonly [P in Place]: Section<P> } = {
  file: {
    title: 'Files in a log directory',
    rows: {
      'sluice-incarnations':
        "Lists the broker's most recent incarnation IDs, one per startup. If the last registered incarnation is not listed, the directory is treated as a stale copy and its replicas must catch up. Without this file, the broker cannot detect a stale copy.",
      'sluice-aborts-checkpoint':
        'Lists the offset of the last flushed abort marker of each segment, so that a missing or truncated transaction index is detected at startup. An entry can also be a lower offset in the segment, such as the base offset in files from before 0.4.0. The file is written together with the recovery points.',
      'sluice-journal-*':
        'The two files of the [journal](journal.md#files). They exist only while a broker runs, and after a crash. Without them, a power failure loses the latest acknowledged records.',
      '.sluice-reserve':
        'Reserves [1 MiB of space for use when the disk fills up](../runbooks/operations.md#a-full-or-failing-disk).',
      '.lock.owner': "Identifies the process that is using the directory. This file supplements Kafka's `.lock` file.",
      'sluice-min-insync-replicas':
        'Records the `min.insync.replicas` value from the configuration file at the last startup, so that changes to the file can be applied to the cluster.',
      'sluice-moved':
        'Indicates that the broker was moved to another host or copied, and may therefore be a [clone](tiered-storage.md#bucket-ownership-and-clone-detection).',
      'sluice-mirror-switches':
        "Records each mirror's most recent failover or cutover, so that the broker can pause a mirror that is reactivated by stale metadata.",
      'remote-segments-*.catalog':
        'A local index of one `__remote_log_metadata` partition. The index can be rebuilt from the partition.',
      'remote-log-index-cache/range-*':
        'Cached ranges of remote segments, which are used only by the process that downloaded them.',
      'console-history.*':
        "Stores the [console's metrics history](../guides/console.md#check-cluster-health-and-consumer-lag).",
      '*/sluice-has-*':
        'Marks a partition that is a queue or uses delayed delivery, so that the broker can detect when the corresponding config is lost from the metadata.',
      '*/sluice-gaps-below-*':
        'Records the offset below which a [gap](storage.md#offset-gaps) between segments does not indicate data loss.',
      '*/sluice-compacted-to-*':
        'Records the offset below which a follower is [rebuilt](replication.md#rebuilding-a-replica) instead of truncated. If the file is lost, the cleaner checkpoint takes its place. A value that is too high causes one needless rebuild.',
      '*/sluice-backfill-*':
        'The name is `sluice-backfill-OFFSET-FIRST_MS-LAST_MS`. It records when the segment that contains `OFFSET` received its first and last [batch that had already expired](storage.md#retention-of-backfilled-records). If the file is lost, or Kafka runs on the directory, retention uses the timestamps of the records.',
      '*/sluice-journal-*':
        "The log's [token](journal.md#tokens). Replay applies a journal entry only to a log that has the entry's token.",
      '*/sluice-pruned-*':
        'Records how far a pruned log must reach to contain the replacements of its deleted records. If the file is lost or outdated, a follower that has pruned more than its leader is [rebuilt](replication.md#rebuilding-a-replica) instead of truncated.',
      '*/sluice-remainder-of-*':
        'Replaces `partition.metadata` in the [former log](replication.md#former-logs) of a rebuilt replica once segments are deleted from it. The name ends with the topic ID.',
      '__cluster_metadata-0/directory-id':
        'Records the directory ID under which the voter stored this metadata log. Voters write the file at every startup, and standalone nodes ignore it.',
      '__cluster_metadata-0/restoring':
        'Indicates that the voter lost its metadata log and must not vote until it has caught up. If this file is mistakenly present on the only voter, the node warns that it has no majority and waits indefinitely.',
      '__cluster_metadata-0/joining': 'Indicates that the node is requesting to join the quorum as a voter.',
    },
  },
  property: {
    title: 'Keys in meta.properties',
    rows: {
      'sluice.replica.directory.id':
        'The new directory ID used for replicas after the directory is found to be a stale copy. The quorum voter continues to use `directory.id`.',
      'sluice.former.directory.ids': 'The IDs that this directory had before it was found to be a stale copy.',
      'sluice.tiered.storage':
        'Prevents a downgrade to a release without tiered storage. The value uses continuation lines, which those releases reject.',
      'sluice.mirrors': 'Prevents a downgrade to a release without mirroring, also by using continuation lines.',
    },
  },
  machine: {
    title: 'Per-machine files',
    intro: 'These files are stored in `~/.local/state/sluice`, or under `XDG_STATE_HOME` if it is set.',
    rows: {
      'volumes/*':
        "Records a log directory's ID and its depth below the mount point, so that the broker can detect an unmounted disk.",
    },
  },
  topicConfig: {
    title: 'Topic configs',
    intro:
      'Some of these configs affect the [topic policy](topic-policy.md). See the [configuration reference](../reference/configuration.md#topic-configs) for valid values.',
    rows: {
      'sluice.delayed.delivery.enable': 'Enables [delayed delivery](delayed-delivery.md) for the topic.',
      'sluice.queue.enable': 'Makes the topic a job queue with a [job ledger](job-ledger.md).',
      'sluice.queue.*': "Sets the limits of the queue's job ledger.",
      'sluice.restore.id':
        'Blocks producers while the topic is being restored. If the config is lost, producers can write to the topic. Backups skip any topic that has this config.',
      'sluice.mirror':
        "Stores a mirrored topic's state: its phase, source topic ID, stopped partitions, offset gaps, source log start offsets that have yet to be applied, and configs that clients have changed. If the config is lost, producers can write to the topic.",
      'sluice.mirror.origin':
        'Records the offsets at the time of a failover or cutover, for reporting and for failback. The value includes the topic ID, so it has no effect if copied to another topic.',
      'sluice.attachment':
        'Identifies the object store, source topic and offsets that an attached topic serves. If the config is lost, producers can write to the topic.',
      'sluice.system.topic.protection.enable':
        'Lets an operator turn off the protection that prevents an internal topic or its records from being deleted.',
      'sluice.system.topic.replica.growth.enable':
        'Records that an operator deliberately removed replicas from an internal topic. If the config is lost, the controller adds the replicas back.',
      'sluice.record.validation.enable': 'Makes the broker validate every record.',
      'sluice.*.schema.payload.validation': 'Requires record keys or values to conform to their schemas.',
    },
  },
  groupConfig: {
    title: 'Group configs',
    rows: {
      'sluice.share.*': "Controls a share group's redelivery backoff and delivery order.",
      'sluice.queue.*': "Stores a queue's maximum attempts, rate limit and paused state.",
    },
  },
  brokerConfig: {
    title: 'Cluster-wide broker configs',
    intro:
      'Settings intended for operators are listed in the [configuration reference](../reference/configuration.md). Backups include those settings, and Apache Kafka discards them.',
    rows: {
      'sluice.mirrors.*':
        "Stores each mirror's definition (including its consumer groups), its credentials, and hashes of local groups, copied ACLs and copied subjects. The `private-log` key indicates that credentials have been written to the metadata log. If the definition is lost, mirroring stops and the mirrored topics remain read-only.",
      'sluice.schema.registry.highest.ids':
        'Records the highest schema IDs assigned, so that IDs are not reused even if `_schemas` is lost.',
      'sluice.balancer.running.copies': 'Lists the reassignments that the balancer started and is allowed to cancel.',
    },
  },
  metadata: {
    title: 'Other metadata',
    intro:
      "The `sluice.*` entries below are features in the broker's registration, which is rewritten at every startup. Their feature levels are never raised.",
    rows: {
      'sluice.queues': 'Indicates that the broker can lead queue partitions.',
      'sluice.mirrors': 'Indicates that the broker supports mirroring.',
      'sluice.tiered.storage':
        'Indicates that the broker runs Sluice rather than Apache Kafka and has an object store configured.',
      'sluice.one.replica.per.host': 'Indicates that `sluice.one.replica.per.host` is enabled on the broker.',
      'sluice.derived.min.isr':
        'Indicates that the broker requires two in-sync replicas by default for a partition with three or more replicas.',
      'sluice.volume:*':
        "Stores the log directory's depth below its mount point, plus one, in the `maxSupportedVersion` field.",
      'order of features':
        'A controller is identified as Sluice if the features in its registration begin with `eligible.leader.replicas.version`, `group.version` and `metadata.version`. Any other order identifies a Kafka controller. While a Kafka controller is registered, a ClearElrRecord [bumps the partition epoch](metadata.md).',
      'coordinator epochs':
        "Tagged field 10000 of TopicRecord holds the leader epochs of `__consumer_offsets` at the time the topic was created. These epochs distinguish the topic's committed offsets from those of a deleted topic with the same name.",
      'own incarnation':
        'An incarnation ID that begins with `Sluice` was generated by Sluice and is expected to appear in the `sluice-incarnations` file.',
      'repaired epoch':
        'A metadata repair adds 1000 to the leader epochs, so an epoch of 1000 or more indicates that the topic may have been given a new ID.',
    },
  },
  record: {
    title: 'State stored in records',
    rows: {
      'job facts': 'Control batches of type `0x534a` store [job state](job-ledger.md#job-state-records-facts).',
      'schedule owner':
        "Tagged field 0 of a schedule in the job ledger identifies the schedule's owner. Without this field, permissions and quotas are not enforced for the schedule.",
      'schedule that skips':
        'Tagged fields 1 and 2 of a schedule in the job ledger let it skip occurrences while the previous job is unfinished. Without these fields, every occurrence creates a job.',
      'stack trace':
        'Tagged field 0 of a state change in the job ledger stores the stack trace, and tagged field 1 stores the offset of the record that holds the previous failure reason. Without these fields, a job keeps only its most recent failure reason.',
      'retried job': 'The `sluice-job-retried` header lets a requeued job keep its original ID.',
      'scheduled job':
        'Jobs created by a schedule have the base sequence `0x534c5343` and a `sluice-job-scheduled` header.',
      'job options': 'Job options are stored in the `sluice-job-*` and `sluice-deliver-at` headers.',
      'delayed copy':
        'The copy of a delayed record that is appended when it becomes due has the base sequence `0x534c4459` and `sluice-delayed-*` headers.',
      'dead letter': 'Records in a dead-letter queue carry `sluice-dlq-*` headers.',
      'redrive progress':
        'Redrive progress is stored in the committed offsets and offset metadata of the `GROUP.redrive` group.',
      'end of a pause':
        'Tagged field 10000 of an offset range in `__share_group_state` records when the retry backoff ends. Without this field, the records can be redelivered immediately.',
      'backfill time':
        "Tagged field 10000 of a segment's first record in `__remote_log_metadata` stores when the segment last received a [batch that had already expired](storage.md#retention-of-backfilled-records). The manifest has the same time as `sluiceBackfillMs` under `remoteLogSegmentMetadata`. Without it, retention uses the segment's maximum timestamp.",
      'transaction positions':
        'On a single node, tagged field 10000 of a record in `__transaction_state` stores the topic ID, partition, first offset and leader epoch of the transaction in each of its partitions. Without this field, a [lost marker](transactions.md#recovery-after-a-power-failure) is not rewritten.',
      'last producer epoch':
        "Tagged field 10001 of a record in `__transaction_state` stores the producer's previous epoch. Without this field, a producer that misses the response with its new epoch is fenced if the coordinator restarts or moves before the retry.",
      'earliest start':
        "Tagged field 10000 of a share group member in `__consumer_offsets` records that the member [starts new topics at the earliest offset](groups.md#share-groups-kip-932). The member's next heartbeat restores a missing field.",
      'copied progress':
        'A delivery count of 127 in `__share_group_state` marks an offset range that was written by the job ledger.',
      'local commit':
        'A leader epoch of `-0x534c` in `__consumer_offsets` marks an offset on a mirrored topic that was committed by a local client rather than copied from the source.',
      'conditional deletion':
        "An event timestamp of -1 in `__remote_log_metadata` marks a deletion that applies only if the segment's upload has not finished.",
      'reserved schema ids':
        'The `__sluice_highest_id` and `sluice-reserved-ids` subjects in `_schemas` prevent schema IDs from being reused.',
    },
  },
  object: {
    title: 'State in object storage',
    intro:
      'See [tiered storage internals](tiered-storage.md#bucket-ownership-and-clone-detection) for the rules on which cluster may delete objects.',
    rows: {
      'sluice-owners/*':
        'Holds an ownership claim for each broker startup, plus a `CLUSTER.disputed` marker if two clusters are using the object store.',
      'sluice-sole-cluster':
        'Written by `sluice tier take-ownership`. All ownership claims, disputes and purge requests older than this object are ignored.',
      'sluice-store-of-*':
        "Records an operator's confirmation that this is the cluster's object store, even though some objects are missing.",
      'sluice-purges/*': "Ends the grace period during which a deleted topic's objects are retained.",
      'sluice-attachments/*':
        'Indicates that another cluster has attached the topic. Without this marker, deleting the topic also deletes its objects.',
      'sluice-restores/*':
        'Prevents objects from being deleted while a restore is running. The marker expires after 20 minutes.',
      'sluice-backups/*': 'Holds [automatic backups](../guides/backup.md#automatic-backups) and their lock objects.',
      '*/sluice-partition.json':
        'Stores the metadata that a restore needs in addition to the segments: configs, partitions and offsets.',
      '*/sluice-end-*':
        "Records the end offset of a partition's uploaded segments until `sluice-partition.json` is updated.",
      '.sluice-store': 'Distinguishes a directory used as an object store from an empty mount point.',
      'segment checksums':
        "Checksums are stored under `remoteLogSegmentMetadata` in the segment manifest, where Aiven's tiered storage plugin ignores them.",
    },
  },
  znode: {
    title: 'Znodes',
    rows: {
      '/sluice/brokers':
        'Stores the registrations of all brokers, including stopped ones. If this znode is lost, a broker is unknown to the cluster until it next starts.',
      '/sluice/commit': "Stores the epoch and offset of the controller's most recent write.",
      '/sluice/features': 'Stores the feature levels that Kafka 3 would reject if they were in `/feature`.',
      '/sluice/carried':
        "Holds ACLs, users, quotas and delegation tokens in data from an early build of 0.1.0. Sluice does not write this znode, and the controller migrates its contents to Kafka's standard znodes.",
      'further fields':
        "Sluice adds fields such as incarnation IDs, partition epochs and ACL IDs to Kafka's standard znodes.",
    },
  },
};

const code = (name: string): string => (name.includes(' ') ? name : `\`${name}\``);

function section(place: Place): string {
  const { title, intro, rows } = SECTIONS[place];
  const heads = ['Name', 'Content', 'Owner, codec', 'Copied by', 'Lost', 'Older', 'Copied', 'Kafka'];
  const lines = SLUICE_STATE[place].map(([name, owner, codec, copiedBy, lost, older, copied, inKafka]: StateRow) => [
    code(name),
    (rows as Record<string, string>)[name]!,
    `${owner}, ${codec}`,
    copiedBy,
    ...[lost, older, copied].map((outcome) => (outcome === 'never' ? '-' : outcome)),
    inKafka,
  ]);
  return `## ${title}\n\n${intro === undefined ? '' : `${intro}\n\n`}${table(heads, lines)}`;
}

function foreignConfigs(): string {
  const rows = FOREIGN_CONFIGS.map(([names, copiedBy, rules = {}]) => [
    names.split(' ').map(code).join(', '),
    copiedBy,
    [
      rules.isFeatureSwitch && 'Cannot be enabled on internal topics.',
      rules.policy && 'Affects the topic policy.',
      rules.decidesRecords && 'Mirrors copy the value even if it is a default on the source cluster.',
      rules.isOfFiles && 'Mirrors do not remove a value set on the destination cluster.',
    ]
      .filter(Boolean)
      .join(' '),
  ]);
  const intro =
    'Backups and mirrors both copy topic and group configs, and backups also copy broker configs. The following configs have additional rules:';
  return `## Standard Kafka configs\n\n${intro}\n\n${table(['Names', 'Copied by', 'Rule'], rows)}`;
}

const sections = (Object.keys(SLUICE_STATE) as Place[]).map(section);
writeGenerated('docs/internals/formats.md', [HEAD, ...sections, foreignConfigs()].join('\n'));
