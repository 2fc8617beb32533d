/** A secured console and the command line report the same, and the commands that the console prints work with a profile. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import type { GroupDetails, Problem, Session, TopicDetails } from '../../../src/tools/console/api/api-types.ts';
import { EquivalentCommands } from '../../../src/tools/console/api/equivalent-commands.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf, problemsOf } from '../../harness/sluice/suggestions.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const CONFIG = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.jaas.config': `${MODULE} required username="admin" password="right" user_admin="right";`,
  'offsets.topic.num.partitions': '1',
  'log.message.timestamp.after.max.ms': '9223372036854775807',
};
const GROUP = "-it's late";

describe('a secured console', () => {
  const home = makeTemporaryDirectory('sluice-pasted');
  const sluice = new SluiceCommand({ configHome: home });
  const run = (line: string, input = '') => sluice.output(line.split(' '), { input });
  let broker: InProcessNode;
  let page: ConsoleClient;
  let session: Session;
  let overview: Problem[];

  const paste = (command: string): Promise<string> => {
    assert.ok(command.includes(`--cluster-id ${session.cluster.id}`), command);
    return sluice.output(argumentsOf(command));
  };
  const inDoctor = async (name: string): Promise<string[]> =>
    (await problemsOf(sluice, [])).filter(({ check }) => check === name).map(({ message }) => message);
  const finding = async (name: string): Promise<Problem> => {
    const found = overview.find(({ check }) => check === name)!;
    assert.deepEqual(await inDoctor(name), [found.message]);
    return found;
  };

  before(async () => {
    broker = await startTestBroker({ config: CONFIG });
    const brokers = `127.0.0.1:${broker.port}`;
    await run(
      `profile create secured --brokers ${brokers} --plaintext --user admin --mechanism PLAIN --password-file - --use`,
      'right',
    );
    await using client = new Client({ brokers, sasl: { mechanism: 'PLAIN', username: 'admin', password: 'right' } });
    const [admin, producer] = [client.admin(), client.producer()];
    await admin.createTopic({ name: 'orders', partitions: 2 });
    const places = [0, 1].map((partition) => ({ topic: 'orders', partition }));
    await producer.sendAll(places.flatMap((each) => Array.from({ length: 10 }, () => ({ ...each, value: 'order' }))));
    for (const [group, offset] of [
      [GROUP, 1n],
      ['punctual', 4n],
    ] as const)
      await admin.commitGroupOffsets(
        group,
        places.map((each) => ({ ...each, offset })),
      );
    await run('topics delete-records orders --partition 0 --before 4');
    for (const [topic, retention] of [
      ['expiring', '86400000'],
      ['kept', '-1'],
    ] as const) {
      await admin.createTopic({ name: topic, partitions: 1, configs: { 'retention.ms': retention } });
      await producer.sendAll([
        { topic, value: 'right' },
        { topic, value: 'wrong', timestamp: Date.UTC(2200, 0) },
      ]);
    }
    await run('config alter broker 1 --set leader.replication.throttled.rate=1000');
    page = await openConsole({ bootstrapServers: brokers });
    session = await page.call<Session>('POST', '/api/session', { user: 'admin', password: 'right' });
    overview = await page.call<Problem[]>('GET', '/api/problems');
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await broker?.close();
    rmSync(home, { recursive: true });
  });

  it('reports a group that is behind the log start offset, and resets only that partition', async () => {
    const found = await finding('deleted-offsets');
    assert.match(`${found.message} ${found.remedy}`, /\(orders-0\).* 3 deleted offsets .* skips 6 remaining records/);
    const read = () => page.call<GroupDetails>('GET', `/api/groups/${encodeURIComponent(GROUP)}`);
    assert.deepEqual((await read()).problems, [found]);
    assert.ok((await sluice.run(['groups', 'describe', '--', GROUP])).stderr.includes(found.message));
    await paste(found.commands![0]!);
    assert.deepEqual(
      (await read()).partitionList.map(({ committed }) => committed),
      ['4', '1'],
    );
    assert.deepEqual(await inDoctor('deleted-offsets'), []);
  });

  it('reports a future timestamp only where it blocks retention, and shows its record', async () => {
    const found = await finding('future-timestamp');
    assert.match(found.message, /in 1 partition .* offset 1 of expiring-0 has timestamp 2200-01-01/);
    assert.deepEqual((await page.call<TopicDetails>('GET', '/api/topics/expiring')).problems, [found]);
    assert.equal((await page.call<TopicDetails>('GET', '/api/topics/kept')).problems, undefined);
    assert.ok((await sluice.run(['topics', 'describe', 'expiring', 'kept'])).stderr.includes(found.message));
    assert.equal(JSON.parse(await paste(found.commands![0]!)).value, 'wrong');
  });

  it('removes a forgotten throttle', async () => {
    await paste((await finding('throttle')).commands![0]!);
    assert.deepEqual(await inDoctor('throttle'), []);
  });

  it('shows CLI commands that authenticate and run when pasted', async () => {
    const commands = new EquivalentCommands(session.cluster);
    const file = join(home, "today's orders.jsonl");
    writeFileSync(file, '{"partition":1,"value":"imported"}\n');
    await paste(commands.createTopic({ name: '-new', partitions: 2 }));
    await paste(commands.importRecords('-new', { file, format: 'jsonl', keepsPartitions: true }));
    assert.equal(await paste(commands.filterRecords('-new', { partition: '1' })), 'imported\n');
    const sheet = join(home, 'sheet.csv');
    writeFileSync(sheet, 'key,value\na,1\n');
    const imported = { file: sheet, keepsPartitions: false };
    await paste(commands.createTopic({ name: 'sheet', partitions: 1 }));
    await paste(commands.importRecords('sheet', { ...imported, format: 'csv', rows: 'objects', keyColumn: 'key' }));
    await paste(commands.importRecords('sheet', { ...imported, format: 'lines' }));
    assert.equal(await paste(commands.filterRecords('sheet', {})), '{"key":"a","value":"1"}\nkey,value\na,1\n');
  });
});
