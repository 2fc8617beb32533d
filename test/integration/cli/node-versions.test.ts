/** `sluice cluster describe` shows which version each node runs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { SLUICE_VERSION } from '../../../src/common/base/version.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { findReleasedSluice } from '../../harness/sluice/released-sluice.ts';
import { PREVIOUS_RELEASE } from '../../harness/sluice/releases.ts';
import type { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

interface Described {
  readonly brokers: readonly { readonly version: string | null }[];
  readonly quorum: { readonly voters: readonly { readonly version: string | null }[] };
}

/** Expects those of the voters, and then those of the brokers. */
function untilVersions(sluice: SluiceCommand, expected: readonly (string | null)[]): Promise<void> {
  return eventually(async () => {
    const { brokers, quorum } = await sluice.json<Described>('cluster describe', ['cluster', 'describe']);
    const versions = [...quorum.voters, ...brokers].map(({ version }) => version);
    assert.deepEqual(versions, expected);
  });
}

test('shows brokers and dedicated controllers during an upgrade, and no version for a node that hangs', async (context) => {
  const main = await findReleasedSluice(PREVIOUS_RELEASE);
  const previous = execFileSync(process.execPath, [main, '--version'], { encoding: 'utf8' }).trim();
  const nodes = await NodeProcesses.create(context);
  const voters = [1, 2, 3];
  for (const id of voters) nodes.configureMember(id, voters, { 'process.roles': 'controller' });
  for (const id of [4, 5]) nodes.configureMember(id, voters, { 'process.roles': 'broker' });
  await Promise.all([nodes.launch(1, [], main), nodes.launch(4, [], main), nodes.start(2, 3, 5)]);
  const sluice = nodes.command(4);
  await untilVersions(sluice, [previous, SLUICE_VERSION, SLUICE_VERSION, previous, SLUICE_VERSION]);
  nodes.signal(3, 'SIGSTOP');
  await untilVersions(sluice, [previous, SLUICE_VERSION, null, previous, SLUICE_VERSION]);
});

test('cluster describe shows the version of a single dedicated controller', async (context) => {
  const nodes = await NodeProcesses.create(context);
  nodes.configureMember(1, [1], { 'process.roles': 'controller' });
  nodes.configureMember(2, [1], { 'process.roles': 'broker' });
  await nodes.start(1, 2);
  const sluice = nodes.command(2);
  await untilVersions(sluice, [SLUICE_VERSION, SLUICE_VERSION]);
  const lines = (await sluice.output(['cluster', 'describe'])).split('\n');
  assert.equal(lines.filter((line) => line.endsWith(` ${SLUICE_VERSION}`)).length, 2);
});
