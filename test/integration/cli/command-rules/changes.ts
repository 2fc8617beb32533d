/** Every command, by what it does. */
import { once } from 'node:events';
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { startTestBroker } from '../../../harness/sluice/test-broker.ts';
import type { Site } from './site.ts';

/** These read, run a program, or only add records, jobs or new files. */
export const OTHERS: readonly string[] = [
  ...'produce consume start wait stop demo test-cluster console doctor version'.split(' '),
  ...Object.entries({
    acls: 'list explain',
    backup: 'create list verify',
    certificates: 'create',
    cluster: 'init describe balancer reassignments log-dirs api-versions',
    completion: 'bash zsh fish',
    config: 'describe list explain',
    groups: 'list describe dead-letters',
    log: 'verify dump',
    mirrors: 'list describe verify',
    perf: 'produce consume latency',
    profile: 'list',
    queues: 'list describe add jobs job result schedules dead-letters',
    quotas: 'list',
    schemas: 'list versions get check diff types',
    tier: 'status verify list',
    tokens: 'list',
    topics: 'list describe offsets producers',
    transactions: 'list describe find-hanging',
    users: 'list',
  }).flatMap(([noun, verbs]) => verbs.split(' ').map((verb) => `${noun} ${verb}`)),
];

interface Change {
  readonly line: string;
  /** If it destroys something: what it shows at a terminal. */
  readonly asks?: RegExp;
  /** Whether a script needs --yes. */
  readonly needsYes?: boolean;
  readonly prepare?: (site: Site) => Promise<unknown>;
  /** Waits for work that the command leaves to the brokers. */
  readonly settle?: (site: Site) => Promise<unknown>;
}

const run =
  (...lines: string[]) =>
  async (site: Site): Promise<void> => {
    for (const line of lines) await site.output(line, { input: 'a\nb\nc\n' });
  };

const until = (line: string, pattern: RegExp) => (site: Site) =>
  site.waitFor(`${pattern} from ${line}`, async () => pattern.test((await site.run(line)).stdout));

const moved = until('cluster reassignments --json', /^\[]/);

export const openTransaction = (transactionalId: string) => async (site: Site) => {
  await site.output(`topics create ${transactionalId}`);
  const producer = site.client.producer({ transactionalId, transactionTimeoutMs: 900_000 });
  await new Promise<void>((resolve, reject) => {
    const stayOpen = async ({ send }): Promise<void> => {
      await send({ topic: transactionalId, value: 'open' });
      resolve();
      await once(site.closing.signal, 'abort');
    };
    producer.transaction(stayOpen).catch(reject);
  });
};

export async function deadJob(site: Site): Promise<void> {
  await run('queues create failing --attempts 1', 'queues add failing {}')(site);
  await failAgain(site);
}

async function failAgain(site: Site): Promise<void> {
  const worker = site.cluster.client();
  const working = worker
    .queue('failing')
    .process(() => Promise.reject(new Error('broken')), { onError: () => undefined });
  await until('queues dead-letters failing', /broken/)(site);
  await worker.close();
  await working;
}

const mirror = (name: string) => async (site: Site) => {
  await run(`topics create ${name} -b OTHER`, `produce ${name} -b OTHER`)(site);
};
const mirrored = (name: string) => until(`topics offsets ${name}`, /\b3\b/);
const createMirror = (name: string) => `mirrors create ${name} --from OTHER --topic ${name} --no-schemas`;

async function stoppedNodeWithStray(site: Site): Promise<void> {
  const dataDirectory = join(site.home, 'node');
  const broker = await startTestBroker({ dataDirectory });
  await run(`topics create lost -b 127.0.0.1:${broker.port}`, `produce lost -b 127.0.0.1:${broker.port}`)(site);
  await broker.close();
  renameSync(join(dataDirectory, 'lost-0'), join(dataDirectory, `lost-0.${'a'.repeat(32)}-stray`));
}

const ACL = '--user ann --topic orders --operation read';
const BUCKET = 'file://HOME/bucket';

export const CHANGES: readonly Change[] = [
  { line: 'schemas import --from REGISTRY', prepare: run('schemas register old order.avsc --registry REGISTRY') },
  { line: 'schemas register orders-value order.avsc' },
  { line: 'schemas config orders-value --compatibility full' },
  { line: 'schemas mode old --set readonly' },
  { line: 'schemas delete orders-value', asks: /orders-value +1\nDelete all versions/ },

  { line: 'topics create orders -p 1 -r 2 --config retention.ms=7d' },
  { line: 'topics alter orders -p 2' },
  { line: 'topics alter orders --config retention.bytes=1GiB', asks: /beyond 1.0 GiB in a partition/ },
  { line: 'topics alter orders --config retention.ms=8d' },
  {
    line: 'config alter topic orders --set retention.ms=1d',
    asks: /older than 1 day will be deleted \(before: 8 days/,
  },
  { line: 'config alter topic orders --set segment.ms=1d' },
  {
    line: 'groups reset-offsets billing --topic orders --to-earliest --execute',
    asks: /orders +0 +- +0.*group billing/s,
    prepare: run('produce orders -p 0'),
  },
  {
    line: 'backup restore backups --offsets-only',
    asks: /Reset the offsets/,
    prepare: run('backup create backups', 'groups reset-offsets billing --topic orders --to-latest --execute'),
  },
  {
    line: 'backup prune backups --keep 1',
    asks: /Remove 1 backup/,
    prepare: run('produce orders -p 1', 'backup create backups'),
  },
  { line: 'groups skip billing --topic orders:0 --execute', asks: /offset 0.*skip offset 0 of orders-0/s },
  { line: 'groups delete-offsets billing --topic orders:1 --execute', asks: /Delete 1 committed offset/ },
  { line: 'groups delete billing', asks: /billing +classic +Empty/ },
  { line: 'topics delete-records orders -p 0 --before 2', asks: /orders +0 +0 +2 +2\n/ },
  { line: 'topics delete orders', asks: /orders +2 +4\nDelete 1 topic/ },
  {
    line: 'transactions terminate paying',
    asks: /Ongoing/,
    prepare: openTransaction('paying'),
    settle: until('topics offsets paying', /\b2\b/),
  },
  {
    line: 'transactions abort hanging 0 --start-offset 0',
    asks: /Abort this/,
    prepare: openTransaction('hanging'),
    async settle(site) {
      await until('topics offsets hanging', /\b2\b/)(site);
      // The coordinator does not know of the abort. At the timeout it would write a marker, during a later case.
      await site.output('transactions terminate hanging');
      await until('topics offsets hanging', /\b3\b/)(site);
    },
  },

  { line: 'queues create mails --attempts 3' },
  { line: 'queues pause mails' },
  { line: 'queues limit mails 10' },
  { line: 'queues schedule mails daily {} --every 1d' },
  { line: 'queues unschedule mails daily', asks: /Remove the schedule daily/ },
  { line: 'queues retry mails late', prepare: run('queues add mails {} --id late --delay 1d') },
  { line: 'queues cancel mails later', asks: /later/, prepare: run('queues add mails {} --id later --delay 1d') },
  { line: 'queues resume mails' },
  { line: 'queues redrive failing', asks: /broken.*Send 1 dead letter to failing again/s, prepare: deadJob },
  { line: 'groups redrive failing', asks: /broken.*Send 1 dead letter to failing again/s, prepare: failAgain },

  { line: `acls create ${ACL}` },
  { line: `acls delete ${ACL}`, asks: /User:ann.*Delete 1 ACL/s },
  { line: 'quotas set --user ann producer_byte_rate=1MiB' },
  { line: 'quotas remove --user ann', asks: /producer_byte_rate\nRemove 1 quota/ },
  { line: 'users create ann' },
  { line: 'users delete ann', asks: /ann +SCRAM-SHA-256\nDelete 1 password/ },
  { line: 'tokens create' },
  { line: 'tokens renew TOKEN --for 1h' },
  { line: 'tokens expire TOKEN', asks: /Delete token/ },

  { line: 'profile create dev -b OTHER' },
  { line: 'profile create dev -b OTHER,OTHER', asks: /Replace the profile dev/ },
  { line: 'profile use' },
  { line: 'profile delete dev', asks: /Delete 1 profile/ },

  { line: createMirror('moved'), prepare: mirror('moved'), settle: mirrored('moved') },
  { line: 'mirrors alter moved --throttle 1MB' },
  { line: 'mirrors alter moved --group nightly' },
  { line: 'mirrors alter moved --topic added', prepare: mirror('added'), settle: mirrored('added') },
  { line: 'mirrors alter moved --config retention.ms=-1', asks: /delete records according to retention.ms/ },
  { line: 'mirrors alter moved --reset retention.ms', asks: /delete records according to retention.ms/ },
  { line: 'mirrors pause moved' },
  { line: 'mirrors resume moved' },
  { line: 'mirrors promote moved', asks: /moved.*Stop mirroring/s, needsYes: true },
  { line: 'mirrors delete moved', asks: /Delete the mirror moved/ },
  {
    line: 'mirrors failover failed',
    asks: /without the records/,
    needsYes: true,
    async prepare(site) {
      await mirror('failed')(site);
      await site.output(createMirror('failed'));
      await mirrored('failed')(site);
    },
  },

  {
    line: `tier restore ${BUCKET} --topic tiered --as copy --no-backup --reset remote.storage.enable`,
    async prepare(site) {
      await run(
        'topics create tiered --config remote.storage.enable=true --config segment.ms=1',
        'produce tiered',
        'produce tiered',
      )(site);
      await until(`tier list ${BUCKET}`, /tiered/)(site);
      await site.output('topics delete tiered');
    },
  },
  { line: `tier attach ${BUCKET} --topic tiered --as attached --no-backup` },
  { line: `tier take-ownership ${BUCKET}`, asks: /only a clone needs/ },
  {
    line: `tier purge ${BUCKET} --topic tiered --force`,
    asks: /Remove the objects/,
    prepare: run('topics delete attached'),
    settle: (site) =>
      site.waitFor(
        'the purge',
        async () => !readdirSync(join(site.home, 'bucket')).some((name) => name.startsWith('tiered')),
      ),
  },

  { line: 'cluster move-log-dirs 1 HOME/disks/b --from HOME/disks/a -b OTHER --execute --watch' },
  {
    line: 'cluster reassign --topic wide:0 --replicas 2,1 --execute',
    prepare: run('topics create wide --replica-assignment 1:2,1:2,1:2'),
    settle: moved,
  },
  {
    line: 'cluster reassign --topic keep:0 --replicas 1 --execute',
    asks: /min.insync.replicas=2, .*Remove 2 replicas of 1 partition/s,
    prepare: run('topics create keep --replica-assignment 1:2:3 --config min.insync.replicas=2'),
    settle: moved,
  },
  { line: 'topics alter keep --replication-factor 3 --execute', settle: moved },
  {
    line: 'topics alter keep --replication-factor 2 --execute',
    asks: /Remove 1 replica of 1 partition/,
    settle: moved,
  },
  { line: 'cluster elect-leaders --topic wide:0' },
  { line: 'cluster rebalance --topic wide --execute --watch' },
  { line: 'cluster drain 4 --execute --watch', prepare: run('topics create last --replica-assignment 4') },
  { line: 'cluster features --disable streams.version --unsafe', asks: /streams.version.*metadata is lost/s },
  { line: 'log restore-strays --data-dir node --execute', prepare: stoppedNodeWithStray },
  { line: 'cluster recover-quorum --data-dir node --execute', asks: /only voter/ },
  { line: 'cluster unregister 4', asks: /Remove broker 4/, prepare: (site) => site.cluster.broker(4).stop() },
];
