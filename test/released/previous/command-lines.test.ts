/** The command lines of the previous release succeed, and their JSON output has the declared shape. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { startCluster } from 'sluice/testing';
import { JSON_OUTPUT } from '../../../scripts/json-output.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { PREVIOUS_RELEASE } from '../../harness/sluice/releases.ts';
import { ended, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { unusedPorts } from '../../harness/system/ports.ts';
import { type PublicInterface, SNAPSHOT_FILE } from '../capture-interface.ts';
import { openFeatures } from '../features.ts';
import * as released from './command-lines.ts';

const { commands }: PublicInterface = JSON.parse(readFileSync(SNAPSHOT_FILE, 'utf8'));

function temporaryDirectory(context: TestContext): string {
  const directory = makeTemporaryDirectory('sluice-released');
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function sluiceIn(cwd: string): SluiceCommand {
  for (const [name, content] of Object.entries(released.FILES)) writeFileSync(join(cwd, name), content);
  return new SluiceCommand({ cwd, configHome: join(cwd, 'config') });
}

/** Runs every line, and then reports all that have failed. */
async function runAll(sluice: SluiceCommand, lines: readonly string[], connection: readonly string[]): Promise<void> {
  const failures: string[] = [];
  for (const line of lines) {
    const words = line.split(' ');
    const command = [words.slice(0, 2).join(' '), words[0]!].find((each) => each in commands) ?? '';
    // Some options change the shape of the output.
    const shape = words.map((word) => `${command} ${word}`).find((each) => each in JSON_OUTPUT) ?? command;
    const connects = commands[command]!.options.some((flags) => flags.includes('--command-config'));
    const args = [...words.filter((word) => word !== '--json'), ...(connects ? connection : [])];
    await (words.includes('--json') ? sluice.json(shape, args) : sluice.output(args)).catch((error: Error) =>
      failures.push(error.message),
    );
  }
  assert.deepEqual(failures, []);
}

test('the commands for records, groups, the cluster and security work on a secured cluster', async (context) => {
  await using cluster = await startCluster({
    brokers: 2,
    users: { admin: 'secret' },
    config: { 'delegation.token.secret.key': 'key' },
  });
  const { id: tokenId } = await cluster.client({ user: 'admin' }).admin().createDelegationToken();
  const sluice = sluiceIn(temporaryDirectory(context));
  const connection = ['-b', cluster.bootstrapServers, '--command-config', 'admin.properties'];
  await runAll(sluice, [...released.RECORD_LINES, ...released.securityLines({ tokenId })], connection);
  await runAll(sluice, released.localLines({ brokers: cluster.bootstrapServers }), []);
});

test('the commands for queues, schemas, tiered storage, backups and the console work', async (context) => {
  const { root, brokers, bucket, registry } = await openFeatures(context, PREVIOUS_RELEASE);
  const sluice = sluiceIn(root);
  await runAll(sluice, released.featureLines({ bucket }), ['-b', brokers]);

  const running = sluice.begin([...released.CONSOLE_LINE.split(' '), '-b', brokers, '--registry', registry]);
  const { value: output } = await createInterface(running.stdout)[Symbol.asyncIterator]().next();
  if (output === undefined) assert.fail((await running.ended).stderr);
  running.signal('SIGINT');
  assert.match(JSON.parse(output).url, /^http:\/\/127\.0\.0\.1:\d+/);
  assert.equal((await running.ended).code, 0);
});

test('the commands for a node in a container work', async (context) => {
  const root = temporaryDirectory(context);
  const sluice = sluiceIn(root);
  const [brokers, controller, http] = (await unusedPorts(3)).map((port) => `127.0.0.1:${port}`);
  const environment = {
    SLUICE_CONTAINER_ROOT: root,
    SLUICE_BROKERS: brokers!,
    KAFKA_LISTENERS: `PLAINTEXT://${brokers},CONTROLLER://${controller}`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_SLUICE_HTTP_LISTENER: http!,
  };
  const failures: string[] = [];
  for (const line of released.CONTAINER_LINES) {
    // These commands start, stop and lock as processes.
    const child = sluice.start(line.split(' '), environment);
    const [code, errors] = await Promise.all([ended(child), text(child.stderr!), text(child.stdout!)]);
    if (code !== 0) failures.push(`sluice ${line}: ${errors}`);
  }
  assert.deepEqual(failures, []);
});
