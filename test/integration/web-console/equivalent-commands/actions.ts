/** The actions of the console: the request that a dialog sends, and the command that it shows. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NO_PERMISSIONS } from '../../../../src/common/security/user-permissions.ts';
import type { Acl } from '../../../../src/tools/console/api/api-types.ts';
import type { EquivalentCommands } from '../../../../src/tools/console/api/equivalent-commands.ts';
import type { Site } from '../../cli/command-rules/site.ts';

type Step = string | ((site: Site) => Promise<unknown>);
type Observe = (site: Site) => Promise<string>;

export interface Action {
  readonly request: string;
  /** A string is the content of an uploaded file. */
  readonly body?: object | string;
  readonly command: string;
  /** What the user gives the command on standard input. */
  readonly typed?: string;
  readonly prepare?: readonly Step[];
  /** For an action on a row of a list, whose body and command are known only after `prepare`. */
  readonly select?: (site: Site) => Promise<Pick<Action, 'body' | 'command'>>;
  readonly observe: Observe;
  /** Matches the observation after the action, but not before it. */
  readonly expected: RegExp;
}

export const WITHOUT_BUTTON = ['DELETE /api/queues/:id/jobs/:job'];

/** Fields that differ between two runs of the same action. */
const VOLATILE = /^(id|uid|coordinator|leader|producerId|timestamp|\w+At|\w+Timestamp)$/;

/** The JSON output of commands, or their error codes. */
const shown =
  (...lines: string[]): Observe =>
  async (site) => {
    const outputs = await Promise.all(lines.map((line) => site.run(`${line} --json`)));
    const texts = outputs.map(({ code, stdout, stderr }) =>
      code === 0 ? stdout : stderr.match(/"code":"\w+"/)![0].slice(7),
    );
    const values = texts.map((text) =>
      /^\{.*\}\n\{/.test(text) ? `[${text.trim().replaceAll('\n', ',')}]` : text || '[]',
    );
    return JSON.stringify(
      values.map((text) => JSON.parse(text)),
      (key, value) => (VOLATILE.test(key) ? undefined : value),
    );
  };

export function actionsOn(name: string, commands: EquivalentCommands): Action[] {
  return [topics, groups, queues, jobs, access, schemas, transactions, replicas].flatMap((each) =>
    each(name, commands),
  );
}

function topics(name: string, commands: EquivalentCommands): Action[] {
  const prepare = [`topics create ${name} -p 1`, `produce ${name}`];
  const offsets = shown(`topics offsets ${name} --at start`, `topics offsets ${name}`);
  const records = shown(`consume ${name} --from-beginning --exit`);
  const topic = { name, partitions: 2, replicationFactor: 1, configs: { 'segment.ms': '600000' } };
  const configs = { set: { 'retention.ms': '3600000' }, reset: ['segment.ms'] };
  const record = { partition: 1, key: "it's", value: { base64: '/w==' }, headers: [{ key: 'h', value: null }] };
  const csv = 'id,city\n1,Köln\n';
  const broker = (id: string, option: string): Action => ({
    request: `PATCH /configs/broker/${id}`,
    body: { set: { [option]: '4242' } },
    command: commands.changeConfigs('broker', id, { set: { [option]: '4242' } }),
    prepare: [`config alter broker ${id} --reset ${option}`.replace('  ', ' ')],
    observe: shown(...[1, 2].map((each) => `config describe broker ${each} --option ${option}`)),
    expected: id === '' ? /4242.*4242/ : /4242/,
  });
  return [
    {
      request: 'POST /topics',
      body: topic,
      command: commands.createTopic(topic),
      observe: shown(`topics list ${name}`, `config describe topic ${name}`),
      expected: /"partitions":2.*600000/,
    },
    {
      request: `DELETE /topics/${name}`,
      command: commands.deleteTopic(name),
      prepare,
      observe: shown(`topics list ${name}`),
      expected: /^\[\[]]$/,
    },
    {
      request: `POST /topics/${name}/partitions`,
      body: { count: 2 },
      command: commands.addPartitions(name, { count: 2 }),
      prepare: [...prepare, `topics alter ${name} --config cleanup.policy=compact`],
      observe: offsets,
      expected: /"partition":1/,
    },
    {
      request: `POST /topics/${name}/empty`,
      command: commands.emptyTopic(name),
      prepare,
      observe: offsets,
      expected: /"offset":3.*"offset":3/,
    },
    {
      request: `PATCH /configs/topic/${name}`,
      body: configs,
      command: commands.changeConfigs('topic', name, configs),
      prepare: [`topics create ${name} --config segment.ms=600000`],
      observe: shown(`config describe topic ${name}`),
      expected: /3600000/,
    },
    broker('2', 'max.connections.per.ip'),
    broker('', 'sluice.balancer.tolerance.bytes'),
    {
      request: `POST /topics/${name}/records`,
      body: { records: [record] },
      command: commands.sendRecords(name, [record]),
      prepare: [`topics create ${name} -p 2`],
      observe: records,
      expected: /it's/,
    },
    {
      request: `POST /topics/${name}/import?format=csv&keyColumn=id`,
      body: csv,
      command: commands.importRecords(name, {
        file: 'cities.csv',
        format: 'csv',
        keepsPartitions: false,
        keyColumn: 'id',
      }),
      prepare: [`topics create ${name} -p 3`, async (site) => writeFileSync(join(site.home, 'cities.csv'), csv)],
      observe: records,
      expected: /Köln/,
    },
  ];
}

function groups(name: string, commands: EquivalentCommands): Action[] {
  const prepare = [
    `topics create ${name} -p 2`,
    `produce ${name} -p 0`,
    `produce ${name} -p 1`,
    `groups reset-offsets ${name} --topic ${name} --to-offset 1 --execute`,
  ];
  const observe: Observe = async (site) =>
    (await site.client.admin().groupOffsets(name)).map(({ offset }) => offset).join();
  const skip = { topic: name, partition: 1, offset: '1' };
  const resets = {
    earliest: /^1,0$/,
    latest: /^1,3$/,
    'offset:2': /^1,2$/,
    'time:1700000000000': /^1,0$/,
    'shift:-1': /^1,0$/,
  };
  return [
    ...Object.entries(resets).map(([to, expected]) => {
      const body = { to, topics: [{ topic: name, partitions: [1] }], dryRun: false };
      return {
        request: `POST /groups/${name}/offsets`,
        body,
        command: commands.resetOffsets(name, body),
        prepare,
        observe,
        expected,
      };
    }),
    {
      request: `POST /groups/${name}/skip`,
      body: skip,
      command: commands.skipRecord(name, skip),
      prepare,
      observe,
      expected: /^1,2$/,
    },
    { request: `DELETE /groups/${name}`, command: commands.deleteGroup(name), prepare, observe, expected: /^$/ },
  ];
}

/** The group is not named after the topic, so a command must name both. */
function queues(name: string, commands: EquivalentCommands): Action[] {
  const target = { topic: name, group: `${name}-workers` };
  const post = (path: string) => `POST /queues/${target.group}/${path}?topic=${name}`;
  const prepare = [`queues create ${name} --group ${target.group}`];
  const settings = shown(`config describe group ${target.group}`);
  const schedules = shown(`queues schedules ${name}`);
  const queue = { name, partitions: 2, attempts: 7 };
  const limit = { rateLimit: { max: 77, perMs: 1500 } };
  const job = { value: 'not JSON', raw: true, id: 'a', name: 'mail', priority: 2, delayMs: 86_400_000 };
  const times = [{ cron: '0 0 29 2 *', timeZone: 'Europe/Berlin' }, { everyMs: 8_640_000_000 }];
  return [
    {
      request: 'POST /queues',
      body: queue,
      command: commands.createQueue(queue),
      observe: shown(`topics list ${name}`, `config describe topic ${name}`, `config describe group ${name}`),
      expected: /"partitions":2.*"7"/,
    },
    {
      request: post('pause'),
      command: commands.pauseQueue(target, 'pause'),
      prepare,
      observe: settings,
      expected: /paused[^}]*"true"/,
    },
    {
      request: post('resume'),
      command: commands.pauseQueue(target, 'resume'),
      prepare: [...prepare, `queues pause ${name} --group ${target.group}`],
      observe: settings,
      expected: /^(?!.*paused[^}]*"true")/,
    },
    {
      request: post('limit'),
      body: limit,
      command: commands.limitQueue(target, limit),
      prepare,
      observe: settings,
      expected: /77/,
    },
    {
      request: post('limit'),
      command: commands.limitQueue(target, {}),
      prepare: [...prepare, `queues limit ${name} 77 --group ${target.group}`],
      observe: settings,
      expected: /^(?!.*77)/,
    },
    {
      request: post('jobs'),
      body: job,
      command: commands.addJob(target, job),
      prepare,
      observe: shown(`queues job ${name} a --group ${target.group}`),
      expected: /delayed/,
    },
    ...times.map((when) => {
      const body = { name: 'rare', value: '{}', ...when };
      return {
        request: post('schedules'),
        body,
        command: commands.schedule(target, body),
        prepare,
        observe: schedules,
        expected: /rare/,
      };
    }),
    {
      request: `DELETE /queues/${target.group}/schedules?topic=${name}`,
      body: { name: 'rare' },
      command: commands.unschedule(target, 'rare'),
      prepare: [...prepare, `queues schedule ${name} rare {} --every 300d`],
      observe: schedules,
      expected: /^\[\[]]$/,
    },
  ];
}

/** A dead job whose ID a delayed job has taken. */
function jobs(name: string, commands: EquivalentCommands): Action[] {
  const target = { topic: name, group: `${name}-workers` };
  const post = (path: string) => `POST /queues/${target.group}/${path}?topic=${name}`;
  const list = (state: string) => `queues jobs ${name} --group ${target.group} --state ${state}`;
  const die: Step = async (site) => {
    const worker = site.cluster.client();
    const working = worker
      .queue(name, { groupId: target.group })
      .process((job) => job.reject('broken'), { onError: () => undefined });
    await site.waitFor('a dead letter', async () =>
      (await site.run(`queues dead-letters ${target.group}`)).stdout.includes('broken'),
    );
    await worker.close();
    await working;
  };
  const prepare = [
    `queues create ${name} --group ${target.group} --keep-ids 0s`,
    `queues add ${name} "old" --id inv-7`,
    die,
    `queues add ${name} "new" --id inv-7 --delay 1d`,
  ];
  const observe: Observe = async (site) => {
    const pages = await Promise.all(
      ['waiting', 'delayed', 'cancelled'].map((state) => site.output(`${list(state)} --json`)),
    );
    return pages.flatMap((page) => JSON.parse(page).jobs.map(({ state, value }) => `${value} ${state}`)).join();
  };
  const change = (verb: 'retry' | 'cancel', state: string, expected: RegExp, ...more: Step[]): Action => {
    const at = (position: string) => {
      const body = { ids: ['inv-7'], positions: [position] };
      return { body, command: commands.changeJobs(target, verb, body) };
    };
    const select = async (site: Site) => {
      const [{ partition, offset }] = JSON.parse(await site.output(`${list(state)} --json`)).jobs;
      return at(`${partition}-${offset}`);
    };
    return {
      request: post(verb),
      ...at(state.toUpperCase()),
      select,
      prepare: [...prepare, ...more],
      observe,
      expected,
    };
  };
  const restarted = /^"old" waiting,"new" delayed$/;
  return [
    change('retry', 'dead', restarted),
    change('retry', 'delayed', /^"new" waiting$/),
    change('cancel', 'delayed', /^"old" waiting,"new" cancelled$/, `queues redrive ${target.group}`),
    ...[{}, { records: [{ partition: 0, offset: '0' }] }, { topic: `dlq.${target.group}` }].map((body) => {
      return {
        request: `POST /queues/${target.group}/redrive`,
        body,
        command: commands.redrive(target.group, body),
        prepare,
        observe,
        expected: restarted,
      };
    }),
  ];
}

function access(name: string, commands: EquivalentCommands): Action[] {
  const acl: Acl = {
    principal: `User:${name}`,
    permission: 'deny',
    operation: 'describeConfigs',
    host: '10.1.2.3',
    resourceType: 'topic',
    patternType: 'prefixed',
    resourceName: 'pay',
  };
  const grant = `acls create --user ${name} --deny --operation describe-configs --host 10.1.2.3 --topic pay --prefixed`;
  const other: Acl = { ...acl, permission: 'allow', resourceType: 'group', patternType: 'literal', host: '*' };
  const observe = shown(`users list ${name}`, `acls list --user ${name}`);
  const user = { name, mechanism: 'SCRAM-SHA-512' };
  const users = [`users create ${name}`, `users create ${name} --mechanism SCRAM-SHA-512`];
  const rights = {
    name,
    grant: { ...NO_PERMISSIONS, consumeFrom: ['orders.*'], inGroup: ['billing'] },
    revoke: { ...NO_PERMISSIONS, produceTo: ['orders'] },
  };
  const quota = { user: name, clientId: '<default>', ip: null, quota: 'producer_byte_rate' };
  const { ip: _, ...entity } = quota;
  const quotas = shown(`quotas list --user ${name}`);
  return [
    {
      request: 'POST /users',
      body: { ...user, password: 'generated', isNew: true },
      command: commands.createUser(user),
      observe,
      expected: /512/,
    },
    {
      request: 'POST /users',
      body: { name, password: 'secret' },
      command: commands.saveUser({ name }),
      typed: 'secret',
      prepare: [users[0]!],
      observe: async (site) => `exit code ${(await site.run('topics list', { user: name })).code}`,
      expected: /code 0/,
    },
    {
      request: 'DELETE /users',
      body: user,
      command: commands.deleteUser(user),
      prepare: [...users, grant],
      observe,
      expected: /^(?!.*512).*256/,
    },
    {
      request: 'DELETE /users',
      body: { ...user, deleteAcls: true },
      command: commands.deleteUser({ ...user, deleteAcls: true }),
      prepare: [users[1]!, grant],
      observe,
      expected: /^\[\[],\[]]$/,
    },
    {
      request: 'POST /users/rights',
      body: rights,
      command: commands.changePermissions(rights).join(' && '),
      prepare: [`acls create --user ${name} --produce-to orders`],
      observe,
      expected: /^(?!.*write).*billing/,
    },
    { request: 'POST /acls', body: acl, command: commands.createAcl(acl), observe, expected: /deny/ },
    {
      request: 'POST /acls',
      body: { ...other, replaces: acl },
      command: `${commands.createAcl(other)} && ${commands.deleteAcl(acl)}`,
      prepare: [grant],
      observe,
      expected: /^(?!.*deny).*allow/,
    },
    {
      request: 'DELETE /acls',
      body: acl,
      command: commands.deleteAcl(acl),
      prepare: [grant, grant.replace(' --prefixed', '')],
      observe,
      expected: /^(?!.*prefixed).*literal/,
    },
    {
      request: 'POST /quotas',
      body: { ...entity, value: 4242 },
      command: commands.setQuota({ ...quota, value: 4242 }),
      observe: quotas,
      expected: /4242/,
    },
    {
      request: 'DELETE /quotas',
      body: entity,
      command: commands.removeQuota(quota),
      prepare: [`quotas set --user ${name} --default-client-id producer_byte_rate=4242 consumer_byte_rate=1111`],
      observe: quotas,
      expected: /^(?!.*4242).*1111/,
    },
  ];
}

function schemas(name: string, commands: EquivalentCommands): Action[] {
  const prepare = [`schemas register ${name} order.avsc`];
  const schema = {
    type: 'AVRO',
    schema: '{"type":"record","name":"Order","fields":[{"name":"id","type":"int","default":0}]}',
  } as const;
  const observe = shown(
    `schemas list ${name} --deleted`,
    `schemas get ${name}`,
    `schemas config ${name}`,
    `schemas mode ${name}`,
  );
  const setting = (key: 'compatibility' | 'mode', value: string, expected: RegExp, ...more: Step[]): Action => {
    return {
      request: `PATCH /subjects/${name}`,
      body: { [key]: value },
      command: commands.changeSubject(name, key, value),
      prepare: [...prepare, ...more],
      observe,
      expected,
    };
  };
  return [
    {
      request: `POST /subjects/${name}/versions`,
      body: schema,
      command: commands.registerSchema(name, schema),
      prepare,
      observe,
      expected: /"version":2/,
    },
    setting('compatibility', 'FULL', /FULL/),
    setting('compatibility', 'DEFAULT', /BACKWARD/, `schemas config ${name} --compatibility FULL`),
    setting('mode', 'READONLY', /READONLY/),
    {
      request: `DELETE /subjects/${name}/versions/1`,
      command: commands.deleteSchema(name, 1, {}),
      prepare,
      observe,
      expected: /NAME.*NOT_FOUND/,
    },
    {
      request: `DELETE /subjects/${name}`,
      body: { permanent: true },
      command: commands.deleteSchema(name, undefined, { permanent: true }),
      prepare: [...prepare, `schemas delete ${name}`],
      observe,
      expected: /^\[\[]/,
    },
  ];
}

function transactions(name: string, commands: EquivalentCommands): Action[] {
  const begin: Step = (site) =>
    new Promise<void>((onSent, reject) => {
      const producer = site.client.producer({ transactionalId: name, transactionTimeoutMs: 900_000 });
      producer
        .transaction(async ({ send }) => {
          await send({ topic: name, value: 'open' });
          onSent();
          await new Promise((resolve) => site.closing.signal.addEventListener('abort', resolve));
        })
        .catch(reject);
    });
  const prepare = [`topics create ${name}`, begin];
  const observe: Observe = async (site) => {
    const [transaction, end] = await Promise.all([
      site.output(`transactions describe ${name} --json`),
      site.output(`topics offsets ${name} --json`),
    ]);
    return `${JSON.parse(transaction)[0].state} at ${JSON.parse(end)[0].offset}`;
  };
  const hanging = { topic: name, partition: 0, startOffset: '0' };
  return [
    {
      request: `POST /transactions/${name}/abort`,
      command: commands.abortTransaction(name),
      prepare,
      observe,
      expected: /^(Empty|CompleteAbort) at 2$/,
    },
    {
      request: 'POST /hanging-transactions/abort',
      body: hanging,
      command: commands.abortHangingTransaction(hanging),
      prepare,
      observe,
      expected: /^Ongoing at 2$/,
    },
  ];
}

function replicas(name: string, commands: EquivalentCommands): Action[] {
  const prepare = [`topics create ${name} --replica-assignment 1,1`];
  const observe: Observe = async (site) =>
    (await site.client.admin().describeTopics([name]))[0]!.partitions.map((each) => each.replicas.join()).join(' ');
  const move = (partitions: number[], target: number[] | null, expected: RegExp, ...more: Step[]): Action => {
    const body = { moves: partitions.map((partition) => ({ topic: name, partition, replicas: target })) };
    return {
      request: 'POST /reassignments',
      body,
      command: commands.reassign(body)!,
      prepare: [...prepare, ...more],
      observe,
      expected,
    };
  };
  const stuck: Step = async (site) => {
    await site.cluster.broker(4).stop();
    await site.client.admin().reassignPartitions([{ topic: name, partition: 0, replicas: [4] }]);
  };
  const drain: Action = {
    request: 'POST /brokers/4/drain',
    command: commands.drainBroker(4),
    prepare: [`topics create ${name} --replica-assignment 1:4:2`],
    observe: async (site) =>
      `${await observe(site)}, ${(await site.client.admin().ongoingReassignments()).length} moving`,
    expected: /^1,3,2, 0 moving$/,
  };
  return [move([1], [2], /^1 2$/), move([0, 1], [3], /^3 3$/), drain, move([0], null, /^1 1$/, stuck)];
}
