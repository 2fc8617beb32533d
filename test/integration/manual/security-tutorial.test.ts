/** Follows the steps of docs/runbooks/security-operations.md that move an open broker to a secured one. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { runLines, SecurityGuide } from '../../harness/security/security-guide.ts';

it('an unsecured broker is secured step by step, and its clients migrate along the way', async (context) => {
  const guide = await SecurityGuide.start(context, [1]);
  const { sluice } = guide;
  await guide.createCertificates();
  await guide.addListeners();
  await sluice.output(['produce', 'orders', '-p', '0', '--brokers', guide.brokers(9092)], { input: 'lamp\n' });
  await guide.addUser();
  await guide.moveNodes();
  await guide.removeOpenListeners();

  const billing = ['--brokers', guide.brokers(9094), '--command-config', 'client.properties'];
  await sluice.output(['produce', 'orders', '-p', '0', ...billing], { input: 'desk\n' });
  assert.equal(await sluice.output(['consume', 'orders', '-o', 'start', '-e', ...billing]), 'lamp\ndesk\n');
  const refused = await sluice.run(['topics', 'create', 'other', ...billing]);
  assert.match(refused.stderr, /TOPIC_AUTHORIZATION_FAILED|not authorized/i);
  const again = ['users', 'create', 'node', '--password-file', 'node.password'];
  assert.deepEqual(await sluice.json('users create', again), [
    { name: 'node', mechanism: 'SCRAM-SHA-256', password: null },
  ]);

  const cutOff = blocksOf('runbooks/security-operations.md', 'Cut off a leaked password or token')[0]!;
  assert.match(await runLines(cutOff, sluice, '.'), /^billing +SCRAM-SHA-256 +\S{32}$/m);
  assert.match((await sluice.run(['topics', 'list', ...billing])).stderr, /authentication failed/);
  assert.match(await sluice.output(['acls', 'list']), /User:billing/);

  await sluice.output(['users', 'delete', 'admin']);
  assert.notEqual((await sluice.run(['users', 'list'])).code, 0);
  await guide.restoreAdministrator();
  assert.match(await sluice.output(['users', 'list']), /^admin /m);
});
