/** The command lines that a6113bd7 has added, for queues, schemas, tiered storage, backups and repairs, still work. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { commandLines, FILES, lineUntilSignal, NODE_LINES, REPAIR_LINES } from './a6113bd7/command-lines.ts';
import { openFeatures } from './features.ts';
import { optionsOf, ReleasedCommands, releasedInterface } from './released-commands.ts';

const COMMIT = 'a6113bd7';

test('command lines of a6113bd7 work, and use every option that is new in it', async (context) => {
  const { root, brokers, registry, bucket } = await openFeatures(context, COMMIT);
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(root, name), content);
  await using other = await startTestBroker({ schemaRegistry: true });
  const backupId = basename(readdirSync(join(root, 'backups/backups')).sort()[0]!, '.jsonl');
  const sluice = new SluiceCommand({ cwd: root, configHome: join(root, 'config') });
  const connection = ['-b', brokers, '--profile', 'local', '--timeout', '30s', '--command-config', 'client.properties'];
  const commands = new ReleasedCommands(COMMIT, sluice, connection);
  const lines = commandLines({ brokers, registry, bucket, backupId, emptyRegistry: other.schemaRegistryUrl! });
  const unusedByNode = new Set((await runNodeLines(root)).unusedOptions);
  await commands.runAll(lines.map((args) => ({ args })));
  await commands.runUntilSignal(lineUntilSignal(registry));
  const earlier = new Set(optionsOf(releasedInterface('78167f8')));
  assert.deepEqual(
    commands.unusedOptions.filter((option) => unusedByNode.has(option) && !earlier.has(option)),
    [],
  );
});

async function runNodeLines(root: string): Promise<ReleasedCommands> {
  const [brokers, controller, http] = (await unusedPorts(3)).map((port) => `127.0.0.1:${port}`);
  const environment = {
    SLUICE_CONTAINER_ROOT: root,
    KAFKA_LISTENERS: `PLAINTEXT://${brokers},CONTROLLER://${controller}`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_SLUICE_HTTP_LISTENER: http!,
    KAFKA_SLUICE_SCHEMA_REGISTRY_LISTENER: '127.0.0.1:0',
  };
  const commands = new ReleasedCommands(COMMIT, new SluiceCommand({ cwd: root, brokers }), []);
  await commands.runAll(
    NODE_LINES.map((args) => ({ args })),
    environment,
  );
  renameSync(join(root, 'node/orders-0'), join(root, `node/orders-0.${'0'.repeat(32)}-stray`));
  cpSync(join(root, 'node'), join(root, 'copy'), { recursive: true });
  await commands.runAll(
    REPAIR_LINES.map((args) => ({ args })),
    environment,
  );
  return commands;
}
