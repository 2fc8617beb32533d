/** `sluice start --brokers auto` keeps replicas on different machines, whichever node is the controller. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';

test('dedicated controllers reject two replicas on one host if the brokers set sluice.one.replica.per.host.enable', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const voters = [1, 2];
  for (const id of voters) nodes.configureMember(id, voters, { 'process.roles': 'controller' });
  // --brokers auto gives this option to each broker.
  for (const id of [3, 4]) nodes.configureMember(id, voters, { 'sluice.one.replica.per.host.enable': 'true' });
  await nodes.start(1, 2, 3, 4);
  const create = ['topics', 'create', 'orders', '--replication-factor', '2'];
  assert.match((await nodes.command(3).run(create)).stderr, /exceeds the number of hosts \(1\)/);

  // The next controller knows it from the registrations.
  await nodes.stop(...voters);
  await nodes.start(...voters);
  assert.match((await nodes.command(3).run(create)).stderr, /exceeds the number of hosts \(1\)/);
});
