/** What can happen while a preview is open. `NAME` stands for a name that is unique to each run of a row. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NO_PERMISSIONS } from '../../../../src/common/security/user-permissions.ts';
import type { Site } from '../../cli/command-rules/site.ts';

type Step = (site: Site, name: string) => Promise<unknown>;

export interface Race {
  readonly title: string;
  readonly requests?: readonly (readonly [request: string, body?: object])[];
  readonly commands?: readonly string[];
  readonly prepare: Step;
  readonly meanwhile: Step;
  /** The error, if the confirmation must be refused. */
  readonly refused?: RegExp;
  /** Default: the confirmation has changed nothing. */
  readonly check?: Step;
}

export const WITHOUT_RACE: Readonly<Record<string, string>> = {
  'POST /api/topics': 'fails if the topic exists',
  'cluster recover-quorum': 'holds the lock of a stopped node while it prompts',
  'profile create': 'changes a local file, not a cluster',
  'profile delete': 'changes a local file, not a cluster',
  'tier take-ownership': 'writes a marker to the given URL, whatever the cluster contains',
};

const all =
  (...steps: (string | Step)[]): Step =>
  async (site, name) => {
    for (const step of steps) {
      if (typeof step === 'string') await site.output(step.replaceAll('NAME', name), { input: 'a\nb\nc\n' });
      else await step(site, name);
    }
  };

const shows =
  (line: string, pattern: RegExp): Step =>
  async (site, name) =>
    assert.match(await site.output(line.replaceAll('NAME', name)), pattern);

const until =
  (line: string, pattern: RegExp): Step =>
  (site, name) =>
    site.waitFor(`${pattern} from ${line}`, async () =>
      pattern.test((await site.run(line.replaceAll('NAME', name))).stdout),
    );

const hasRange =
  (partition: number, start: number, end: number): Step =>
  async (site, topic) => {
    const offsetAt = async (at: 'earliest' | 'latest') =>
      Number((await site.client.admin().listOffsets([{ topic, partition, at }]))[0]!.offset);
    assert.deepEqual([await offsetAt('earliest'), await offsetAt('latest')], [start, end]);
  };

const hasOffsets =
  (...expected: bigint[]): Step =>
  async (site, name) =>
    assert.deepEqual(
      (await site.client.admin().groupOffsets(name)).map(({ offset }) => offset),
      expected,
    );

const hasAcls =
  (...operations: string[]): Step =>
  async (site, name) => {
    const acls = await site.client.admin().describeAcls({ principal: `User:${name}` });
    assert.deepEqual(acls.map(({ operation }) => operation).sort(), operations);
  };

const producers = new Map<string, ReturnType<Site['client']['producer']>>();
const commits = new Map<string, () => Promise<unknown>>();

const begin: Step = (site, name) => {
  if (!producers.has(name))
    producers.set(name, site.client.producer({ transactionalId: name, transactionTimeoutMs: 900_000 }));
  return new Promise<void>((onSent, reject) => {
    const ended = producers.get(name)!.transaction(async ({ send }) => {
      await send({ topic: name, value: 'open' });
      await new Promise<void>((release) => {
        commits.set(name, () => Promise.all([release(), ended]));
        onSent();
      });
    });
    ended.catch(reject);
  });
};
const commit = all((_, name) => commits.get(name)!(), until('transactions describe NAME', /CompleteCommit/));

const failJobs =
  (dead: RegExp): Step =>
  async (site, name) => {
    await all('queues add NAME {}')(site, name);
    const worker = site.cluster.client();
    const working = worker.queue(name).process(() => Promise.reject(new Error('broken')), { onError: () => undefined });
    await until('queues dead-letters NAME', dead)(site, name);
    await worker.close();
    await working;
  };

const file =
  (path: string, content: (name: string) => object): Step =>
  async (site, name) =>
    writeFileSync(join(site.home, path), JSON.stringify(content(name)));

const moveTo =
  (...replicas: number[]): Step =>
  async (site, topic) =>
    assert.ok((await site.client.admin().reassignPartitions([{ topic, partition: 0, replicas }]))[0]!.ok);

const stop: Step = (site) => site.cluster.broker(4).stop();
const start: Step = (site) => site.cluster.broker(4).start();

const TOPIC = all('topics create NAME', 'produce NAME');
const RECREATE = all('topics delete NAME', TOPIC);
const GROUP = all(TOPIC, 'groups reset-offsets NAME --topic NAME --to-earliest --execute');
const QUEUE = all('queues create NAME --keep-ids 0s', 'queues add NAME {} --id a --delay 1d');
const mirrored = (topic: string) => until(`topics offsets ${topic}`, /\b3\b/);
const source = (topic: string) => all(`topics create ${topic} -b OTHER`, `produce ${topic} -b OTHER`);
const MIRROR = all(source('NAME'), 'mirrors create NAME --from OTHER --topic NAME --no-schemas', mirrored('NAME'));
const failedOver =
  (suffix: string): Step =>
  async (site, prefix) => {
    const name = `${prefix}${suffix}`;
    await TOPIC(site, name);
    const login = { sasl: { mechanism: 'SCRAM-SHA-256', username: 'admin', password: 'secret' } } as const;
    const mirror = { name, from: site.cluster.bootstrapServers, login, topics: [name], schemas: false };
    await site.other.client().admin().createMirror(mirror);
    await all(mirrored('NAME -b OTHER'), 'mirrors failover NAME --yes -b OTHER')(site, name);
  };
const BUCKET = 'file://HOME/bucket';
const GRANT = 'acls create --user NAME --topic orders --operation';
const ACL = {
  principal: 'User:NAME',
  permission: 'allow',
  operation: 'write',
  host: '*',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
};
const QUOTA = { user: 'NAME', quota: 'producer_byte_rate' };
const RETENTION = ['PATCH /configs/topic/NAME', { set: { 'retention.ms': '3600000' } }] as const;
const RESET = ['POST /groups/NAME/offsets', { to: 'latest', topics: [{ topic: 'NAME' }], dryRun: false }] as const;
const RESET_LINE = 'groups reset-offsets NAME --topic NAME --to-latest --execute';
const DELETE_OFFSETS_LINE = 'groups delete-offsets NAME --topic NAME --execute';
const GROUP_SETTINGS: NonNullable<Race['requests']> = [
  ['POST /queues/NAME/pause'],
  ['POST /queues/NAME/resume'],
  ['POST /queues/NAME/limit', { rateLimit: { max: 1, perMs: 1000 } }],
];
const outdated = (what: string) => new RegExp(`${what} is not as previewed, so nothing was changed`);

export const RACES: readonly Race[] = [
  {
    title: 'a newer backup is taken',
    commands: ['backup restore NAME --offsets-only'],
    prepare: all(GROUP, 'backup create NAME'),
    meanwhile: all(RESET_LINE, 'backup create NAME'),
    check: hasOffsets(0n),
  },
  {
    title: 'another backup would be pruned',
    commands: ['backup prune NAME --keep 1'],
    prepare: all(TOPIC, 'backup create NAME', 'produce NAME', 'backup create NAME'),
    meanwhile: all('produce NAME', 'backup create NAME'),
    refused: outdated('backup \\S+'),
  },
  {
    title: 'the topic is recreated',
    requests: [
      ['DELETE /topics/NAME'],
      ['POST /topics/NAME/empty'],
      ['POST /topics/NAME/partitions', { count: 2 }],
      RETENTION,
    ],
    commands: [
      'topics delete NAME',
      'topics delete-records NAME --before end',
      'topics alter NAME --config retention.ms=1h',
      'config alter topic NAME --set retention.ms=1h',
    ],
    prepare: TOPIC,
    meanwhile: RECREATE,
    refused: outdated('topic n\\d+x'),
  },
  {
    title: 'records arrive',
    requests: [['DELETE /topics/NAME']],
    commands: ['topics delete NAME'],
    prepare: TOPIC,
    meanwhile: all('produce NAME'),
    check: async (site, name) => assert.doesNotMatch(await site.output('topics list'), new RegExp(name)),
  },
  {
    title: 'records arrive, also in a new partition',
    requests: [['POST /topics/NAME/empty']],
    commands: ['topics delete-records NAME --before end', 'topics delete-records --from-file end.json'],
    prepare: all(
      TOPIC,
      file('end.json', (topic) => ({ partitions: [{ topic, partition: 0, offset: -1 }] })),
    ),
    meanwhile: all('produce NAME', 'topics alter NAME -p 2', 'produce NAME -p 1'),
    check: all(hasRange(0, 3, 6), hasRange(1, 0, 3)),
  },
  {
    title: 'records arrive',
    requests: [RETENTION],
    commands: ['topics alter NAME --config retention.ms=1h'],
    prepare: TOPIC,
    meanwhile: all('produce NAME'),
    check: shows('config describe topic NAME --json', /3600000/),
  },
  {
    title: 'the topic becomes compacted',
    requests: [['POST /topics/NAME/partitions', { count: 2 }]],
    prepare: TOPIC,
    meanwhile: all('topics alter NAME --config cleanup.policy=compact'),
    refused: outdated('the effect on topic \\S+'),
  },
  {
    title: 'a harmless change becomes harmful',
    requests: [RETENTION],
    prepare: all('topics create NAME --config retention.ms=1m'),
    meanwhile: all('topics alter NAME --config retention.ms=-1'),
    refused: outdated('the effect of this action'),
  },

  {
    title: 'a consumer commits without being a member',
    requests: [['DELETE /groups/NAME']],
    commands: ['groups delete NAME', DELETE_OFFSETS_LINE],
    prepare: GROUP,
    meanwhile: all('groups reset-offsets NAME --topic NAME --to-offset 1 --execute'),
    check: hasOffsets(),
  },
  {
    title: 'a consumer commits without being a member',
    requests: [RESET],
    commands: [RESET_LINE],
    prepare: GROUP,
    meanwhile: all('groups reset-offsets NAME --topic NAME --to-offset 1 --execute'),
    check: hasOffsets(3n),
  },
  {
    title: 'the topic is recreated',
    requests: [RESET],
    commands: [RESET_LINE, DELETE_OFFSETS_LINE],
    prepare: GROUP,
    meanwhile: all('topics delete NAME', GROUP),
    refused: outdated('topic n\\d+x'),
  },
  {
    title: 'records arrive, also in a new partition',
    requests: [RESET],
    commands: [RESET_LINE],
    prepare: GROUP,
    meanwhile: all('produce NAME', 'topics alter NAME -p 2', 'produce NAME -p 1'),
    check: hasOffsets(3n),
  },
  {
    title: 'the group is rewound to before the new offset',
    requests: [['POST /groups/NAME/offsets', { ...RESET[1], to: 'offset:2' }]],
    commands: ['groups reset-offsets NAME --topic NAME --to-offset 2 --execute'],
    prepare: all(TOPIC, RESET_LINE),
    meanwhile: all('groups reset-offsets NAME --topic NAME --to-earliest --execute'),
    refused: outdated('the offset of \\S+'),
  },
  {
    title: 'the records that were to be read again are deleted',
    requests: [['POST /groups/NAME/offsets', { ...RESET[1], to: 'earliest' }]],
    prepare: all(TOPIC, RESET_LINE),
    meanwhile: all('produce NAME', 'topics delete-records NAME --before end'),
    refused: outdated('the offset of \\S+'),
  },
  {
    title: 'records arrive for a group that has read all others',
    requests: [RESET],
    prepare: all(TOPIC, RESET_LINE),
    meanwhile: all('produce NAME'),
    check: hasOffsets(3n),
  },
  {
    title: 'the group is deleted',
    requests: [RESET],
    commands: [RESET_LINE],
    prepare: GROUP,
    meanwhile: all('groups delete NAME'),
    refused: outdated('group n\\d+x'),
  },
  {
    title: 'someone else creates the group',
    requests: [RESET],
    commands: [RESET_LINE],
    prepare: TOPIC,
    meanwhile: all('groups reset-offsets NAME --topic NAME --to-offset 1 --execute'),
    refused: outdated('group n\\d+x'),
  },
  {
    title: 'the group moves past the record',
    requests: [['POST /groups/NAME/skip', { topic: 'NAME', partition: 0, offset: '0' }]],
    commands: ['groups skip NAME --topic NAME:0 --execute'],
    prepare: GROUP,
    meanwhile: all('groups reset-offsets NAME --topic NAME --to-offset 1 --execute'),
    refused: /reads offset 1 of \S+ next, not 0/,
  },

  {
    title: 'the transaction commits',
    requests: [['POST /transactions/NAME/abort']],
    commands: ['transactions terminate NAME'],
    prepare: all('topics create NAME', begin),
    meanwhile: commit,
    refused: /already committed.*nothing was changed/s,
    check: all(begin, commit),
  },
  {
    title: 'the next transaction begins',
    requests: [['POST /transactions/NAME/abort']],
    commands: ['transactions terminate NAME'],
    prepare: all('topics create NAME', begin),
    meanwhile: all(commit, begin),
    refused: outdated('the transaction of \\S+'),
    check: commit,
  },
  {
    title: 'an idle producer commits another transaction',
    commands: ['transactions terminate NAME'],
    prepare: all('topics create NAME', begin, commit),
    meanwhile: all(begin, commit),
    check: (site, name) => assert.rejects(begin(site, name), { code: /FENCED|EPOCH/ }),
  },
  {
    title: 'the next transaction begins',
    requests: [['POST /hanging-transactions/abort', { topic: 'NAME', partition: 0, startOffset: '0' }]],
    commands: ['transactions abort NAME 0 --start-offset 0'],
    prepare: all('topics create NAME', begin),
    meanwhile: all(commit, begin),
    refused: /no open transaction begins at offset 0/,
    check: commit,
  },

  {
    title: 'someone else creates the queue',
    requests: [['POST /queues', { name: 'NAME', attempts: 2 }]],
    prepare: all(),
    meanwhile: all('queues create NAME --attempts 7'),
    refused: outdated('topic \\S+'),
  },
  {
    title: 'the job ID is reused',
    requests: [
      ['POST /queues/NAME/cancel', { ids: ['a'] }],
      ['DELETE /queues/NAME/jobs/a'],
      ['POST /queues/NAME/retry', { ids: ['a'] }],
    ],
    commands: ['queues cancel NAME a'],
    prepare: QUEUE,
    meanwhile: all('queues cancel NAME a', 'queues add NAME {} --id a --delay 2d'),
    refused: outdated('job a'),
    check: shows('queues job NAME a', /delayed/),
  },
  {
    title: 'the job dies',
    requests: [
      ['POST /queues/NAME/retry', { ids: ['a'] }],
      ['POST /queues/NAME/retry', { ids: ['a'], positions: ['0-0'] }],
    ],
    prepare: all('queues create NAME --attempts 1', 'queues add NAME {} --id a --delay 1d'),
    meanwhile: all('queues retry NAME a', failJobs(/broken.*broken/s)),
    refused: outdated('the state of job a'),
    check: shows('queues job NAME a', /dead/),
  },
  {
    title: 'a dead job, which the preview left out, is retried',
    requests: [['POST /queues/NAME/cancel', { ids: ['a', 'b'] }]],
    commands: ['queues cancel NAME a b'],
    prepare: all(
      'queues create NAME --attempts 1',
      'queues add NAME {} --id a',
      failJobs(/broken.*broken/s),
      'queues add NAME {} --id b',
    ),
    meanwhile: all('queues retry NAME a'),
    refused: outdated('job a'),
    check: shows('queues job NAME a', /waiting/),
  },
  {
    title: 'the queue is recreated',
    requests: [...GROUP_SETTINGS, ['POST /queues/NAME/schedules', { name: 'rare', value: '{}', cron: '0 0 29 2 *' }]],
    prepare: QUEUE,
    meanwhile: all('topics delete NAME', QUEUE),
    refused: outdated('topic n\\d+x'),
  },
  {
    title: "the queue's group is deleted",
    requests: GROUP_SETTINGS,
    prepare: QUEUE,
    meanwhile: all('groups delete NAME'),
    refused: /has no group/,
  },
  {
    title: 'the queue of the dead letters is recreated',
    requests: [['POST /queues/NAME/redrive']],
    commands: ['queues redrive NAME'],
    prepare: all('queues create NAME --attempts 1', failJobs(/broken/)),
    meanwhile: all('topics delete NAME', 'queues create NAME'),
    refused: outdated('topic n\\d+x'),
  },
  {
    title: 'the job becomes due',
    requests: [['POST /queues/NAME/cancel', { ids: ['a'] }]],
    commands: ['queues cancel NAME a'],
    prepare: QUEUE,
    meanwhile: all('queues retry NAME a', 'queues add NAME {}'),
    check: shows('queues job NAME a', /cancelled/),
  },
  {
    title: 'the waiting job is attempted',
    requests: [['POST /queues/NAME/cancel', { ids: ['a'] }]],
    prepare: all('queues create NAME --backoff 1h', 'queues add NAME {} --id a'),
    meanwhile: async (site, name) => {
      await using queue = site.client.queue(name);
      void queue.process(() => Promise.reject(new Error('broken')), { onError: () => undefined });
      await until('queues job NAME a', /retrying/)(site, name);
    },
    check: shows('queues job NAME a', /cancelled/),
  },
  {
    title: 'another job dies',
    requests: [['POST /queues/NAME/redrive']],
    commands: ['queues redrive NAME', 'groups redrive NAME'],
    prepare: all('queues create NAME --attempts 1', failJobs(/broken/)),
    meanwhile: failJobs(/broken.*broken/s),
    check: async (site, name) => {
      const { letters } = await site.client.admin().listDeadLetters(name);
      assert.deepEqual(
        letters.map(({ offset }) => offset),
        [1n],
      );
    },
  },
  {
    title: 'the schedule is replaced',
    requests: [
      ['DELETE /queues/NAME/schedules', { name: 'rare' }],
      ['POST /queues/NAME/schedules', { name: 'rare', value: '{}', cron: '0 0 29 2 *' }],
    ],
    commands: ['queues unschedule NAME rare'],
    prepare: all('queues create NAME', 'queues schedule NAME rare {} --every 300d'),
    meanwhile: all('queues schedule NAME rare {} --every 200d'),
    refused: outdated('schedule rare'),
  },

  {
    title: 'the user is replaced',
    requests: [
      ['POST /users', { name: 'NAME', password: 'new' }],
      ['DELETE /users', { name: 'NAME' }],
    ],
    commands: ['users create NAME', 'users delete NAME'],
    prepare: all('users create NAME'),
    meanwhile: all('users create NAME --mechanism SCRAM-SHA-512'),
    refused: outdated('user \\S+'),
  },
  {
    title: 'the user gets another ACL',
    requests: [['DELETE /users', { name: 'NAME', deleteAcls: true }]],
    commands: [
      'users delete NAME --delete-acls',
      'acls delete --user NAME --topic orders --operation read --operation write',
    ],
    prepare: all('users create NAME', `${GRANT} write`),
    meanwhile: all(`${GRANT} read`),
    refused: outdated('(user \\S+|read on topic orders)'),
  },
  {
    title: 'records arrive',
    requests: [['DELETE /users', { name: 'NAME', deleteAcls: true }]],
    commands: ['users delete NAME --delete-acls'],
    prepare: all('users create NAME', `${GRANT} write`),
    meanwhile: TOPIC,
    check: hasAcls(),
  },
  {
    title: 'the user gets another ACL',
    requests: [
      ['DELETE /acls', ACL],
      ['POST /acls', { ...ACL, operation: 'read', replaces: ACL }],
      [
        'POST /users/rights',
        { name: 'NAME', grant: NO_PERMISSIONS, revoke: { ...NO_PERMISSIONS, produceTo: ['orders'] } },
      ],
    ],
    prepare: all(`${GRANT} write`),
    meanwhile: all(`${GRANT} read`),
    check: hasAcls('read'),
  },
  {
    title: 'the quota changes',
    requests: [
      ['POST /quotas', { ...QUOTA, value: 1024 }],
      ['DELETE /quotas', QUOTA],
    ],
    commands: ['quotas remove --user NAME'],
    prepare: all('quotas set --user NAME producer_byte_rate=1MiB'),
    meanwhile: all('quotas set --user NAME producer_byte_rate=2MiB'),
    refused: outdated('the quota producer_byte_rate'),
  },
  {
    title: 'another token is created',
    commands: ['tokens expire TOKEN'],
    prepare: all('tokens create'),
    meanwhile: all('tokens create'),
    check: async (site) => assert.equal((await site.client.admin().listDelegationTokens()).length, 1),
  },

  {
    title: 'the subject is deleted',
    requests: [
      ['PATCH /subjects/NAME', { mode: 'READONLY' }],
      ['POST /subjects/NAME/versions', { type: 'AVRO', schema: '{"type":"record","name":"Order","fields":[]}' }],
    ],
    prepare: all('schemas register NAME order.avsc'),
    meanwhile: all('schemas delete NAME'),
    refused: outdated('subject \\S+'),
  },
  {
    title: 'a version is registered',
    requests: [['DELETE /subjects/NAME'], ['DELETE /subjects/NAME/versions/latest']],
    commands: ['schemas delete NAME', 'schemas delete NAME --permanent'],
    prepare: all('schemas register NAME order.avsc'),
    meanwhile: all(
      file('next.avsc', () => ({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int', default: 0 }] })),
      'schemas register NAME next.avsc',
    ),
    refused: outdated('subject \\S+'),
  },

  {
    title: 'the mirror gets another topic',
    commands: [
      'mirrors delete NAME',
      'mirrors alter NAME --config retention.ms=-1',
      'mirrors promote NAME',
      'mirrors failover NAME',
    ],
    prepare: MIRROR,
    meanwhile: all(source('NAME-b'), 'mirrors alter NAME --topic NAME-b', mirrored('NAME-b')),
    refused: outdated('(mirror|topic) \\S+'),
  },
  {
    title: 'the pattern matches another topic',
    commands: ['mirrors create NAME --from OTHER --topic NAME* --reverse --no-schemas'],
    prepare: failedOver('-a'),
    meanwhile: failedOver('-b'),
    refused: outdated('topic \\S+-b'),
  },
  {
    title: 'a topic begins to use the objects',
    commands: [`tier purge ${BUCKET} --topic NAME`],
    prepare: all(
      'topics create NAME --config remote.storage.enable=true --config segment.ms=1',
      'produce NAME',
      'produce NAME',
      (site, name) => until(`tier list ${BUCKET}`, new RegExp(name))(site, name),
      'topics delete NAME',
    ),
    meanwhile: all(`tier attach ${BUCKET} --topic NAME --as NAME-b --no-backup`),
    refused: /n\d+x-b/,
  },

  {
    title: 'the replicas move',
    requests: [['POST /reassignments', { moves: [{ topic: 'NAME', partition: 0, replicas: [1] }] }]],
    commands: [
      'cluster reassign --topic NAME:0 --replicas 1 --execute',
      'topics alter NAME --replication-factor 1 --execute',
    ],
    prepare: all('topics create NAME --replica-assignment 1:2'),
    meanwhile: all(moveTo(2, 3), until('cluster reassignments --json', /^\[]/)),
    refused: outdated('partition \\S+'),
  },
  {
    title: 'the broker gets another partition',
    requests: [['POST /brokers/2/drain']],
    prepare: all('topics create NAME --replica-assignment 2'),
    meanwhile: all('topics create NAME-2 --replica-assignment 2'),
    refused: outdated('the plan to drain broker 2'),
  },
  {
    title: 'a topic is created',
    commands: ['cluster features --disable streams.version --unsafe'],
    prepare: all(),
    meanwhile: TOPIC,
    check: all(hasRange(0, 0, 3), shows('cluster features', /^streams.version +0 /m)),
  },
  {
    title: 'the broker returns',
    commands: ['cluster unregister 4 --force'],
    prepare: stop,
    meanwhile: start,
    refused: outdated('broker 4'),
    check: async (site) => assert.equal((await site.client.admin().describeCluster()).brokers.length, 4),
  },
  {
    title: 'another partition goes offline',
    commands: ['cluster elect-leaders --unclean'],
    prepare: all('topics create NAME --replica-assignment 4', stop),
    meanwhile: all(start, 'topics create NAME-b --replica-assignment 4', stop),
    refused: /nothing was changed/,
    check: start,
  },
  {
    title: 'another reassignment replaces the running one',
    requests: [['POST /reassignments', { moves: [{ topic: 'NAME', partition: 0, replicas: null }] }]],
    prepare: all('topics create NAME --replica-assignment 1', stop, moveTo(4)),
    meanwhile: moveTo(1, 4),
    refused: outdated('the reassignment of \\S+'),
    check: async (site) => assert.equal((await site.client.admin().ongoingReassignments()).length, 1),
  },
];
