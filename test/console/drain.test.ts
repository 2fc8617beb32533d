/** Cordoned, dead and drained brokers, in a cluster of three voters with SASL and ACLs. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Admin } from '../../src/client/public/admin/admin.ts';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import type { DrainCheck } from '../../src/tools/console/api/api-types.ts';
import type { Plan } from '../../src/tools/inspect/plans/plan.ts';
import { ADMIN, type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { type ConsoleClient, consoleAt } from '../harness/console/console-client.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';
import type { NodeLayout } from '../harness/sluice/node-layout.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { checkFitsPhone, onPhone } from './phone.ts';

const { username, password } = ADMIN;
const CORDON = 'cordoned.log.dirs';

function securedConfig(id: number, nodes: NodeLayout) {
  const users = `user_${username}="${password}" user_mover="${password}"`;
  return {
    listeners: `SASL_PLAINTEXT://${nodes.address(id)},CONTROLLER://${nodes.address(id, 'controller')}`,
    'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="${username}" password="${password}" ${users};`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': `User:${username}`,
  };
}

describe('taking a broker out of service in a browser', { skip: skipReason }, () => {
  let nodes: InProcessNodes;
  let served: AnyConsole;
  let page: ConsolePage;
  let api: ConsoleClient;
  let client: Client;
  let admin: Admin;

  const inDialog = (text: string | RegExp) => page.page.locator('dialog').getByText(text).waitFor();
  const inSection = (text: string | RegExp) => page.page.getByRole('region', { name: 'Drain' }).getByText(text);
  const planOfMove = (replicas: readonly number[]) =>
    api.call<Plan>('POST', '/api/plans/reassignments', { moves: [{ topic: 'orders', partition: 0, replicas }] });
  const assignments = async () =>
    (await admin.listTopics()).flatMap(({ name, partitions }) =>
      partitions.map(({ partition, replicas }) => `${name} ${partition} ${replicas}`),
    );
  const isCordoned = async (id: number) => (await admin.describeLogDirectories({ brokers: [id] }))[0]!.cordoned;
  const uncordon = async (id: number): Promise<void> => {
    await admin.alterConfigs([{ type: 'broker', name: String(id), remove: [CORDON] }]);
    await eventually(async () => assert.equal(await isCordoned(id), false));
  };
  const sluice = (line: string) => {
    const environment = {
      SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
      SLUICE_SASL_MECHANISM: 'PLAIN',
      SLUICE_SASL_USERNAME: username,
      SLUICE_SASL_PASSWORD: password,
    };
    return new SluiceCommand({ brokers: nodes.address(1) }).run(line.split(' '), { environment });
  };

  before(async () => {
    const starting = InProcessNodes.start({ count: 3, voters: [1, 2, 3], config: securedConfig });
    [nodes, page] = await Promise.all([starting, ConsolePage.open()]);
    served = await serveConsoleOf(nodes.address(1));
    client = new Client({ brokers: nodes.address(1), sasl: { mechanism: 'PLAIN', ...ADMIN } });
    admin = client.admin();
    await admin.createTopic({
      name: 'orders',
      assignments: [
        [1, 2],
        [2, 3],
        [3, 1],
      ],
    });
    api = consoleAt(served.url);
    await api.call('POST', '/api/session', { user: username, password });
    await page.open(served, '/');
    await page.logIn(ADMIN);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await client?.close();
    await nodes?.close();
  });
  afterEach(() => page.checkFaults());

  it('shows a cordon, moves no replicas to that broker, and names it as the obstacle to a drain', async () => {
    await admin.alterConfigs([{ type: 'broker', name: '3', set: { [CORDON]: '*' } }]);
    await page.open(served, '/brokers');
    await page.row(nodes.address(3)).getByText('Cordoned').waitFor();
    await page.photograph('brokers-cordoned');
    await page.button('Move replicas').click();
    await page.field('Topic').fill('orders');
    await page.button('Continue').click();
    await inDialog('Broker 3 is cordoned');
    assert.equal(await page.page.locator('dialog input[type=checkbox]').count(), 2);
    assert.match((await planOfMove([1, 3])).refusal!, /broker 3 is cordoned/);
    await page.open(served, '/brokers/2');
    await inSection(/broker 3 is cordoned, so only 1 other broker .* Reset cordoned.log.dirs on broker 3/).waitFor();
    await uncordon(3);
  });

  it('says that the replication factor forbids a drain, before the user tries', async () => {
    await admin.createTopic({ name: 'wide', replicationFactor: 3 });
    await page.open(served, '/brokers/3');
    await inSection(
      'drained: only 2 other brokers can take replicas, and wide-0 has a replication factor of 3.',
    ).waitFor();
    assert.ok(await page.button('Drain broker').isDisabled());
    assert.equal(await api.failure('POST', '/api/brokers/3/drain', { cordon: true }), 'TOO_FEW_BROKERS');
    assert.equal(await isCordoned(3), false);
    await page.photograph('drain-forbidden');
    await admin.deleteTopic('wide');
  });

  it('does not offer a cordon to a user who may only move replicas', async () => {
    for (const resource of ['--cluster --operation alter', '--topic * --operation describe'])
      assert.equal((await sluice(`acls create --user mover ${resource}`)).code, 0);
    const mover = consoleAt(served.url);
    await mover.call('POST', '/api/session', { user: 'mover', password });
    await eventually(async () => {
      const { movable, canCordon } = await mover.call<DrainCheck>('GET', '/api/brokers/3/drain');
      assert.deepEqual([movable, canCordon], [2, false]);
      const refusalOf = async (cordon: boolean) =>
        (await mover.call<Plan>('POST', '/api/plans/brokers/3/drain', { cordon })).refusal;
      assert.equal(await refusalOf(false), undefined);
      assert.match((await refusalOf(true))!, /authoriz/i);
    });
  });

  it('cordons and drains a broker as its preview and its command say, and refuses an outdated preview', async () => {
    await page.open(served, '/brokers/3');
    await inSection('sluice cluster drain 3 --execute').waitFor();
    await page.button('Drain broker').click();
    await inDialog(/This will reassign 2 partitions.*Broker 3 is cordoned first/);
    await admin.createTopic({ name: 'late', assignments: [[3]] });
    await eventually(async () => assert.ok((await assignments()).includes('late 0 3')));
    const untouched = await assignments();
    await page.button('Start draining').click();
    await inDialog(/the plan to drain broker 3 is not as previewed/i);
    await inDialog('This will reassign 3 partitions.');
    assert.deepEqual(
      [await assignments(), await admin.ongoingReassignments(), await isCordoned(3)],
      [untouched, [], false],
    );
    await page.photograph('drain');
    await onPhone(page, () => checkFitsPhone(page, 'drain'));

    const previewed: string[] = [];
    for (const row of await page.page.locator('.targets tbody tr').all()) {
      const [topic, partition, , target] = await row.locator('td').allTextContents();
      previewed.push(`${topic} ${partition} ${target}`);
    }
    const { moves } = JSON.parse((await sluice('cluster drain 3 --json')).stdout);
    assert.deepEqual(
      moves.map(({ topic, partition, target }) => `${topic} ${partition} ${target}`),
      previewed,
    );
    assert.match(
      await page.apply('Start draining'),
      /^sluice config alter broker 3 --set 'cordoned.log.dirs=\*' .* && sluice cluster drain 3 --execute /,
    );
    await page.page.getByText('Started moving 3 replicas off broker 3.').waitFor();
    await inSection('The broker has no replicas.').waitFor();
    await eventually(async () => assert.deepEqual((await assignments()).sort(), [...previewed, 'orders 0 1,2'].sort()));
    assert.equal(await isCordoned(3), true);
  });

  it('says what follows the drain of a voter', async () => {
    await uncordon(3);
    await page.open(served, '/brokers/3');
    await page.button('Cordon broker').click();
    await page.apply('Cordon');
    await eventually(async () => assert.equal(await isCordoned(3), true));
    await inSection('stop it and then run').waitFor();
    await inSection('sluice cluster unregister 3').waitFor();
    await page.photograph('drained');
    await inSection('Node 3 is also a voter of the controller quorum').getByRole('link').click();
    await page.page.getByText('controller.quorum.voters').first().waitFor();
    assert.match((await sluice('cluster drain 3 --execute')).stderr, /no replicas left.*Node 3 is also a voter/s);
    await uncordon(3);
  });

  it('names a dead broker as the obstacle, and moves the replicas of it that have a live source', async () => {
    await eventually(() => admin.createTopic({ name: 'split', assignments: [[3, 1]] }));
    await admin.createTopic({ name: 'only', assignments: [[3]] });
    await eventually(async () => assert.ok((await assignments()).includes('only 0 3')));
    await nodes.stop(3);
    await page.open(served, '/brokers/2');
    await inSection(/broker 3 is down, so only 1 other broker .* Start broker 3/).waitFor();

    const leftBehind = /1 partition \(only-0\) cannot leave broker 3, because there is no live leader.*Start broker 3/s;
    await page.open(served, '/brokers/3');
    await page.button('Drain broker').click();
    await inDialog(leftBehind);
    assert.equal(await page.field('Cordon the broker').count(), 0);
    await page.photograph('drain-without-source');
    await page.apply('Start draining');
    await page.page.getByText('Started moving 1 replica off broker 3. It keeps 1 replica without a leader.').waitFor();
    await eventually(async () => assert.ok((await assignments()).includes('split 0 2,1')));
    assert.deepEqual(await admin.ongoingReassignments(), []);
    await page.open(served, '/brokers/3');
    await inSection(leftBehind).waitFor();
    assert.equal(await inSection(/no replicas|unregister/).count(), 0);
    assert.ok(await page.button('Drain broker').isDisabled());
    const { code, stderr } = await sluice('cluster drain 3 --execute --watch');
    assert.match(stderr, leftBehind);
    assert.equal(code, 1);
  });

  it('says that a move to a dead broker is stuck, and starts no drain beside it', async () => {
    assert.match((await planOfMove([1, 3])).warnings!.join(), /Broker 3 is down/);
    await admin.reassignPartitions([{ topic: 'orders', partition: 0, replicas: [1, 3] }]);
    await page.open(served, '/brokers/2');
    await inSection('1 replica is moving off this broker.').getByRole('link').click();
    await page.page.getByText('1 move is stuck. Broker 3 is down, and cannot copy the data.').waitFor();
    await page.row('to 3, from 2').getByText('Stuck').waitFor();
    await page.photograph('stuck-move');
    assert.equal(await api.failure('POST', '/api/brokers/2/drain', {}), 'REASSIGNMENT_IN_PROGRESS');
    await nodes.start(3);
    await page.page.getByText('No reassignments are in progress.').waitFor();
  });
});
