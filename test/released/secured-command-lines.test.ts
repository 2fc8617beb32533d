/** The command lines that 78167f8 has added, mostly for security and transactions, still work. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from 'sluice';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { leaveTransactionOpen } from '../harness/protocol/hanging-transaction.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { commandLines, FILES, LINE_UNTIL_SIGNAL } from './78167f8/command-lines.ts';
import { optionsOf, ReleasedCommands, releasedInterface } from './released-commands.ts';

const CONFIG = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin;User:ANONYMOUS',
  'delegation.token.secret.key': 'key',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.partition.verification.enable': 'false',
};

test('command lines of 78167f8 work, and use every option that is new in it', async (context) => {
  const home = makeTemporaryDirectory('sluice-released');
  context.after(() => rmSync(home, { recursive: true, force: true }));
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(home, name), content);
  await using broker = await startTestBroker({ config: CONFIG });
  const brokers = `127.0.0.1:${broker.ports.get('SASL_PLAINTEXT')}`;
  await using client = new Client({ brokers, sasl: { mechanism: 'PLAIN', username: 'admin', password: 'secret' } });
  await client.admin().createTopic({ name: 'hanging' });
  await leaveTransactionOpen(`127.0.0.1:${broker.ports.get('PLAINTEXT')}`, 'hanging');
  const { id: tokenId } = await client.admin().createDelegationToken();

  const sluice = new SluiceCommand({ cwd: home, configHome: join(home, 'config') });
  const connection = ['-b', brokers, '--profile', 'local', '--timeout', '30s', '--command-config', 'client.properties'];
  const commands = new ReleasedCommands('78167f8', sluice, connection);
  await commands.runAll(commandLines({ brokers, tokenId }));
  await commands.runUntilSignal(LINE_UNTIL_SIGNAL);
  const earlier = new Set(optionsOf(releasedInterface('786f72c')));
  // All commands share --command-config.
  const unused = commands.unusedOptions.filter(
    (option) => !earlier.has(option) && !option.includes('--command-config'),
  );
  assert.deepEqual(unused, []);
});
