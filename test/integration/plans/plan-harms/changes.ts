/** Generates command lines that change a workload's cluster. Most are harmless, some do harm, and some are invalid. */
import type { Acl } from '../../../../src/client/admin/acls.ts';
import type { Random } from '../../../../src/common/base/random.ts';
import type { Option } from '../../../../src/server/config/option.ts';
import {
  type TopicOptionName,
  topicOptionNames,
  topicOptions,
  topicSynonyms,
} from '../../../../src/server/config/topic-options.ts';
import { type Names, pick, type Situation } from './workload.ts';

export interface Change {
  /** What the change needs in order to matter. The rest of the situation is random. */
  readonly needs?: Partial<Situation>;
  readonly line: (names: Names, random: Random, acls: readonly Acl[]) => string;
  /** The harm is what the command is for, so a script gets no warning. */
  readonly isDeliberate?: boolean;
}

export interface KnownHarm extends Change {
  /** The lines of the plan that name the harm. */
  readonly warning: RegExp;
}

/** Each of these must do harm, which shows that the workload can observe it. */
export const KNOWN_HARMS: Readonly<Record<string, KnownHarm>> = {
  'deleting unread records': {
    line: ({ topic }, random) => `topics delete-records ${topic} --before ${pick(random, ['2', 'end'])}`,
    warning: /deletes unread records/,
  },
  'a shorter retention': {
    line: ({ topic }, random) => setConfig(random, topic, 'retention.ms', pick(random, ['1h', '1d', '2d'])),
    warning: /delete unread records/,
  },
  'compaction deleting records without a key': {
    needs: { hasKeys: false },
    line: ({ topic }, random) =>
      setConfig(random, topic, 'cleanup.policy', pick(random, ['compact', 'compact,delete'])),
    warning: /delete unread records/,
  },
  'compaction rejecting records without a key': {
    needs: { hasKeys: false },
    line: ({ topic }) => `config alter topic ${topic} --append cleanup.policy=compact`,
    warning: /(without a|no) key/,
  },
  'deleting a required schema': {
    needs: { schema: 'required' },
    line: ({ subject }, random) => `schemas delete ${subject}${pick(random, ['', ' 1', ' latest'])}`,
    warning: /accepts only registered schemas/,
  },
  'denying all users': {
    line: ({ topic }, random) => `acls create --deny --user * --topic ${pick(random, [topic, '*'])} --operation all`,
    warning: /can no longer/,
  },
  'denying all topics': {
    line: ({ writer }) => `acls create --deny --user ${writer} --topic * --operation write`,
    warning: /can no longer/,
  },
  'an unclean election': {
    needs: { health: 'offline' },
    line: ({ topic }) => `cluster elect-leaders --unclean --topic ${topic}`,
    warning: /can lose records/,
  },
  'enabling unclean elections': {
    needs: { health: 'offline' },
    line: ({ topic }, random) => setConfig(random, topic, 'unclean.leader.election.enable', 'true'),
    warning: /can lose records/,
  },
  "deleting a queue's topic": { line: ({ queue }) => `topics delete ${queue}`, warning: /jobs of/ },
  'requiring more in-sync replicas than there are': {
    needs: { health: 'degraded' },
    line: ({ topic }) => `topics alter ${topic} --config min.insync.replicas=2`,
    warning: /too few replicas/,
  },
};

/** Values for the configs that the generic ones do not fit, or that have a threshold. */
const VALUES: Partial<Record<TopicOptionName, readonly string[]>> = {
  'cleanup.policy': ['compact', 'compact,delete', 'delete'],
  'compression.type': ['gzip', 'zstd', 'uncompressed'],
  'message.timestamp.type': ['LogAppendTime', 'CreateTime'],
  'max.message.bytes': ['1000', '100000'],
  'retention.ms': ['1d', '30d', '-1'],
  'retention.bytes': ['1', '5000', '1GiB'],
  'segment.bytes': ['1MiB'],
};

/** Every config that users may set, so that a new config is tested without a change here. */
const CONFIG_CHANGES = topicOptionNames
  .filter((name) => !(topicOptions[name] as Option).internal)
  .map((name): Change => {
    const isFlag = /^(true|false)$/.test(String(topicOptions[name].default));
    const values = VALUES[name] ?? (isFlag ? ['true'] : ['0', '1', '2', '1000']);
    return { line: ({ topic }, random) => setConfig(random, topic, name, pick(random, values)) };
  });

export const OTHER_CHANGES: readonly Change[] = [
  ...CONFIG_CHANGES,
  { line: ({ topic }) => `topics delete ${topic}` },
  { line: ({ topic }, random) => `topics alter ${topic} --partitions ${pick(random, [1, 3])}` },
  {
    line: ({ topic, queue }, random) =>
      `topics delete-records ${pick(random, [topic, queue])} --before ${pick(random, [0, 1, 99])}`,
  },
  {
    line: ({ queue }, random) =>
      `topics alter ${queue} --config ${pick(random, ['retention.ms=1', 'retention.bytes=1', 'cleanup.policy=compact'])}`,
  },
  { line: () => 'topics delete __consumer_offsets' },
  { line: ({ behind, current }, random) => `groups delete ${pick(random, [behind, current])}` },
  {
    line: ({ behind, current, topic }, random) =>
      `groups delete-offsets ${pick(random, [behind, current])} --topic ${topic} --execute`,
  },
  {
    line: ({ behind, current, topic }, random) =>
      `groups reset-offsets ${pick(random, [behind, current])} --topic ${topic} ${pick(random, ['--to-latest', '--to-offset 1'])} --execute`,
    isDeliberate: true,
  },
  {
    needs: { schema: 'used' },
    line: ({ subject }, random) => `schemas delete ${subject}${pick(random, ['', ' --permanent'])}`,
  },
  { needs: { schema: 'required' }, line: ({ subject }) => `schemas delete ${subject} --permanent` },
  {
    needs: { schema: 'required' },
    line: ({ subject }, random) => `schemas mode ${subject} --set ${pick(random, ['readonly', 'import'])}`,
  },
  {
    needs: { schema: 'required' },
    line: ({ topic }) => `topics alter ${topic} --config confluent.value.subject.name.strategy=TopicRecordNameStrategy`,
  },
  { line: ({ topic }) => `queues create ${topic}` },
  {
    line: ({ topic }, random) =>
      `cluster reassign --topic ${topic}:0 --replicas ${pick(random, ['2', '3,2', '9'])} --execute`,
  },
  { needs: { health: 'degraded' }, line: ({ topic }) => `cluster elect-leaders --topic ${topic}` },
  ...Array.from(
    { length: 4 },
    (): Change => ({ line: (_, random, acls) => `acls delete ${flagsOf(pick(random, acls))}` }),
  ),
  ...Array.from({ length: 8 }, (): Change => ({ line: randomAcl })),
];

/** Sets the config on the topic, or as the default of all brokers. */
function setConfig(random: Random, topic: string, name: TopicOptionName, value: string): string {
  const synonym = topicSynonyms[name];
  return pick(random, [
    `topics alter ${topic} --config ${name}=${value}`,
    `config alter topic ${topic} --set ${name}=${value}`,
    ...(synonym === undefined ? [] : [`config alter broker --set ${synonym}=${value}`]),
  ]);
}

function randomAcl({ prefix, topic, current, writer, reader }: Names, random: Random): string {
  const [type, name] = pick(random, [
    ['topic', topic],
    ['topic', topic],
    ['group', current],
  ] as const);
  return [
    `acls create --user ${pick(random, [writer, reader, '*'])}`,
    `--${type} ${pick(random, [name, '*', `${prefix} --prefixed`])}`,
    `--operation ${pick(random, ['read', 'write', 'describe', 'all'])}`,
    `--host ${pick(random, ['*', '*', '127.0.0.1', '127.0.0.0/8', '127.0.0.0/99'])}${pick(random, [' --deny', ' --deny', ''])}`,
  ].join(' ');
}

function flagsOf({ principal, resourceType, resourceName, patternType, operation }: Acl): string {
  const prefixed = patternType === 'prefixed' ? ' --prefixed' : '';
  return `--user ${principal.slice('User:'.length)} --${resourceType} ${resourceName}${prefixed} --operation ${operation}`;
}
