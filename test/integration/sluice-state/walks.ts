/** How each cell of the table of own state is shown: for each row, in the order lost, older, copied. */
import type { SLUICE_STATE } from '../../../src/server/state/sluice-state.ts';
import { backUp, type RunningNode, type served } from './stocked-node.ts';

/** The accident is done to the stocked node. */
export interface OnNode {
  readonly kind: 'node';
  /** What the accident leaves, by name, if no life of a stocked node has it. */
  readonly leaves?: Readonly<Record<string, string>>;
  /** The topic or group that gets the copy. Without it, the copy comes from another cluster. */
  readonly onto?: string;
  /** The message, if the outcome is `reported` or `refused`. */
  readonly says?: RegExp;
  /** What users get instead of the usual. */
  readonly serves?: Partial<Awaited<ReturnType<typeof served>>>;
  /** The owner writes the state when the node stops. */
  readonly atStop?: boolean;
  /** What would come next, and uses the state. */
  readonly next?: (node: RunningNode) => Promise<void>;
}

export type Walk =
  | OnNode
  /** The same with the quorum of a cluster on a simulated ZooKeeper. */
  | { readonly kind: 'zookeeper' }
  /** The stocked node lacks it, so each of its starts is this accident. */
  | { readonly kind: 'absent' }
  | { readonly kind: 'elsewhere'; readonly file: string; readonly title: string }
  | { readonly kind: 'never'; readonly why: string };

type Three = readonly [lost: Walk, older: Walk, copied: Walk];
type Walks = { readonly [Place in keyof typeof SLUICE_STATE]: Record<(typeof SLUICE_STATE)[Place][number][0], Three> };

const node = (options: Omit<OnNode, 'kind'> = {}): Walk => ({ kind: 'node', ...options });
const says = (pattern: RegExp, options: Omit<OnNode, 'kind'> = {}): Walk => node({ ...options, says: pattern });
const leaves = (name: string, value = ''): Walk => node({ leaves: { [name]: value } });
const never = (why: string): Walk => ({ kind: 'never', why });
/** `file` is the end of a path, so that the test may move. */
const elsewhere = (file: string, title: string): Walk => ({ kind: 'elsewhere', file, title });

const NODE = node();
const AT_STOP = node({ atStop: true });
const NO_VOTE = elsewhere('raft-core.test.ts', 'a node that has lost its log grants no vote');
const ABSENT: Walk = { kind: 'absent' };
const ZOOKEEPER: Walk = { kind: 'zookeeper' };
const ONTO_PLAIN = node({ onto: 'plain' });
const ONE_VALUE = never('it has one value, so an older one is the same or lost');
const THE_SAME = never('it is the same everywhere');
const IN_RECORD = never('it is part of a record or object of Kafka, and shares its fate');
const WITH_ALL_ZNODES = never('ZooKeeper is restored and copied as a whole');
const IN_KAFKAS: Three = [IN_RECORD, IN_RECORD, IN_RECORD];
const OPTION: Three = [NODE, NODE, ONTO_PLAIN];
const FEATURE: Three = [NODE, IN_RECORD, IN_RECORD];
const MARKER = (name: string): Three => [ABSENT, leaves(name), leaves(name)];
const ID = 'AAAAAAAAAAAAAAAAAAAAZA';
const NOTE = (name: string): Three => [ABSENT, ONE_VALUE, leaves(name)];
const MISSING = /Log directories of the last registration are missing/;
const LOCK_TESTS = 'directory-lock.test.ts';
const JOURNAL_TESTS = 'journal/journal.test.ts';
const HISTORY_TESTS = 'history/history.test.ts';
const BACKUP = node({ next: backUp });

export const WALKS: Walks = {
  file: {
    'sluice-incarnations': [NODE, says(/older copy/), says(/older copy/)],
    'sluice-aborts-checkpoint': [
      AT_STOP,
      AT_STOP,
      node({ atStop: true, leaves: { 'sluice-aborts-checkpoint': '0\n1\nforeign 0 7\n' } }),
    ],
    'sluice-journal-*': [
      ABSENT,
      elsewhere(JOURNAL_TESTS, 'ignores a journal that a release without one has left behind'),
      elsewhere(JOURNAL_TESTS, 'ignores the journal of another directory, and deletes it'),
    ],
    '.sluice-reserve': [NODE, ONE_VALUE, THE_SAME],
    '.lock.owner': [
      never('a stopped node has none'),
      elsewhere(LOCK_TESTS, 'an owner file is taken over if its process id was reused or its content is invalid'),
      elsewhere(LOCK_TESTS, 'a copy of a locked directory is not locked'),
    ],
    'sluice-min-insync-replicas': [
      ABSENT,
      leaves('sluice-min-insync-replicas', '2\n'),
      leaves('sluice-min-insync-replicas', '3\n'),
    ],
    'sluice-moved': NOTE('sluice-moved'),
    'sluice-mirror-switches': [NODE, NODE, NODE],
    'remote-segments-*.catalog': [AT_STOP, AT_STOP, says(/Reloading the remote log metadata/)],
    'remote-log-index-cache/range-*': [
      never('no later process reads it'),
      leaves('remote-log-index-cache/range-99.tmp', 'older'),
      leaves('remote-log-index-cache/range-0.tmp', 'foreign'),
    ],
    'console-history.*': [
      elsewhere(HISTORY_TESTS, 'the history store returns appended samples, even after restarts'),
      elsewhere(HISTORY_TESTS, 'charts have at most 500 points, and gaps where samples are missing'),
      elsewhere(HISTORY_TESTS, 'the history store returns appended samples, even after restarts'),
    ],
    '*/sluice-has-*': [NODE, ONE_VALUE, says(/Queues have become plain topics/, { onto: 'plain' })],
    '*/sluice-gaps-below-*': [NODE, NODE, ONTO_PLAIN],
    '*/sluice-compacted-to-*': [NODE, NODE, ONTO_PLAIN],
    '*/sluice-pruned-*': MARKER('mails-0/sluice-pruned-1-2-0'),
    '*/sluice-backfill-*': MARKER('plain-0/sluice-backfill-0-1000-5000'),
    '*/sluice-journal-*': [NODE, leaves('plain-0/sluice-journal-00'), ONTO_PLAIN],
    '*/sluice-remainder-of-*': NOTE(`plain-0/sluice-remainder-of-${ID}`),
    '__cluster_metadata-0/directory-id': [ABSENT, ONE_VALUE, leaves('__cluster_metadata-0/directory-id', `${ID}\n`)],
    '__cluster_metadata-0/restoring': [ABSENT, NO_VOTE, NO_VOTE],
    '__cluster_metadata-0/joining': MARKER('__cluster_metadata-0/joining'),
  },
  property: {
    'sluice.replica.directory.id': [says(MISSING), ONE_VALUE, says(MISSING)],
    'sluice.former.directory.ids': [NODE, ONE_VALUE, NODE],
    'sluice.tiered.storage': [NODE, ONE_VALUE, THE_SAME],
    'sluice.mirrors': [NODE, ONE_VALUE, THE_SAME],
  },
  machine: { 'volumes/*': [NODE, ONE_VALUE, NODE] },
  topicConfig: {
    'sluice.delayed.delivery.enable': [says(/lost delayed delivery/), ONE_VALUE, ONTO_PLAIN],
    'sluice.queue.enable': [says(/Queues have become plain topics/), ONE_VALUE, ONTO_PLAIN],
    'sluice.queue.*': OPTION,
    'sluice.restore.id': [
      node({ serves: { readOnly: 'attached,following' } }),
      NODE,
      node({ onto: 'plain', serves: { readOnly: 'plain,restoring,attached,following' } }),
    ],
    'sluice.mirror': [
      says(/topic following already exists on this cluster/),
      node({ serves: { readOnly: 'restoring,attached,following,promoted2' } }),
      node({ onto: 'plain', serves: { readOnly: 'plain,restoring,attached,following' } }),
    ],
    'sluice.mirror.origin': OPTION,
    'sluice.attachment': [
      node({ serves: { readOnly: 'restoring,following' } }),
      ONE_VALUE,
      node({ onto: 'plain', serves: { readOnly: 'plain,restoring,attached,following' } }),
    ],
    'sluice.system.topic.protection.enable': OPTION,
    'sluice.system.topic.replica.growth.enable': OPTION,
    'sluice.record.validation.enable': OPTION,
    'sluice.*.schema.payload.validation': OPTION,
  },
  groupConfig: { 'sluice.share.*': OPTION, 'sluice.queue.*': OPTION },
  brokerConfig: {
    'sluice.mirrors.*': [
      NODE,
      says(/metadata predates its last promotion or failover/),
      says(/is already copying topic following/),
    ],
    'sluice.schema.registry.highest.ids': [NODE, NODE, leaves('sluice.schema.registry.highest.ids', '.:42')],
    'sluice.balancer.running.copies': [
      ABSENT,
      leaves('sluice.balancer.running.copies', 'plain:0:2:1:0'),
      leaves('sluice.balancer.running.copies', 'foreign:0:2:3:0'),
    ],
  },
  metadata: {
    'sluice.queues': FEATURE,
    'sluice.mirrors': FEATURE,
    'sluice.tiered.storage': FEATURE,
    'sluice.one.replica.per.host': FEATURE,
    'sluice.derived.min.isr': FEATURE,
    'sluice.volume:*': FEATURE,
    'order of features': IN_KAFKAS,
    'coordinator epochs': FEATURE,
    'own incarnation': IN_KAFKAS,
    'repaired epoch': IN_KAFKAS,
  },
  record: {
    'job facts': IN_KAFKAS,
    'schedule owner': [
      elsewhere('schedules.test.ts', 'runs an ownerless schedule from an earlier release until a user redeclares it'),
      IN_RECORD,
      IN_RECORD,
    ],
    'schedule that skips': [ABSENT, IN_RECORD, IN_RECORD],
    'stack trace': [ABSENT, IN_RECORD, IN_RECORD],
    'retried job': IN_KAFKAS,
    'scheduled job': IN_KAFKAS,
    'job options': IN_KAFKAS,
    'delayed copy': IN_KAFKAS,
    'dead letter': IN_KAFKAS,
    'redrive progress': IN_KAFKAS,
    'end of a pause': [ABSENT, IN_RECORD, IN_RECORD],
    'transaction positions': [ABSENT, IN_RECORD, IN_RECORD],
    'last producer epoch': [ABSENT, IN_RECORD, IN_RECORD],
    'earliest start': [ABSENT, IN_RECORD, IN_RECORD],
    'backfill time': [ABSENT, IN_RECORD, IN_RECORD],
    'copied progress': IN_KAFKAS,
    'local commit': IN_KAFKAS,
    'conditional deletion': IN_KAFKAS,
    'reserved schema ids': IN_KAFKAS,
  },
  object: {
    'sluice-owners/*': [
      NODE,
      NODE,
      elsewhere('owners.test.ts', 'a clone deletes nothing, and the remedy lets the original resume deletion'),
    ],
    'sluice-sole-cluster': [NODE, ONE_VALUE, says(/has moved or is a clone/)],
    'sluice-store-of-*': NOTE(`sluice-store-of-${ID}`),
    'sluice-purges/*': NOTE(`sluice-purges/${ID}`),
    'sluice-attachments/*': NOTE(`sluice-attachments/${ID}.${ID}`),
    'sluice-restores/*': MARKER('sluice-restores/0123456789abcdef01234567'),
    'sluice-backups/*': [BACKUP, BACKUP, BACKUP],
    '*/sluice-partition.json': [NODE, NODE, NODE],
    '*/sluice-end-*': NOTE(`foreign-${ID}/0/sluice-end-7-${ID}`),
    '.sluice-store': [NODE, ONE_VALUE, THE_SAME],
    'segment checksums': IN_KAFKAS,
  },
  znode: {
    '/sluice/brokers': [ZOOKEEPER, WITH_ALL_ZNODES, WITH_ALL_ZNODES],
    '/sluice/commit': [
      ZOOKEEPER,
      elsewhere(
        'zookeeper-quorum.integration.test.ts',
        'elects no controller if ZooKeeper has an older state than the broker has seen',
      ),
      WITH_ALL_ZNODES,
    ],
    '/sluice/features': [ZOOKEEPER, WITH_ALL_ZNODES, WITH_ALL_ZNODES],
    '/sluice/carried': [ZOOKEEPER, WITH_ALL_ZNODES, WITH_ALL_ZNODES],
    'further fields': [
      elsewhere('kafka-znodes.test.ts', 'is taken over if its id is configured and its controller has stopped'),
      IN_RECORD,
      IN_RECORD,
    ],
  },
};
