/**
 * Follows "Set up a secure cluster" in docs/guides/deployment.md word for word, with a real Prometheus. The workstation uses the
 * network of this sandbox, and each node has a network namespace with the address that the page gives it.
 */
import assert from 'node:assert/strict';
import { cpSync, linkSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { blocksOf, commandsOf } from '../harness/manual/blocks.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { buildArchive, hasUsers, onMachine, skip } from './machine.ts';
import { query, startPrometheus, untilPasses } from './prometheus.ts';
import { findTool } from './tools.ts';

const IDS = [1, 2, 3];
const NODE_LIFETIME_MS = 600_000;
const NETWORK = `
ip link add lan type bridge
ip address add 10.0.0.100/24 dev lan
ip link set lan up
for id in ${IDS.join(' ')}; do
  ip netns add node-$id
  ip link add port-$id type veth peer name eth0 netns node-$id
  ip link set port-$id master lan up
  ip -n node-$id address add 10.0.0.$id/24 dev eth0
  ip -n node-$id link set eth0 up
  ip -n node-$id link set lo up
done`;

const block = (heading: string, mark?: string): string => blocksOf('guides/deployment.md', heading, mark).join('\n');
const typed = (heading: string): string =>
  commandsOf(block(heading, 'console fragment'))
    .map(({ command }) => command)
    .join('\n');
const [, UNPACK] = blocksOf('guides/deployment.md', 'Install a standalone archive');
const INIT = '1. Generate the configuration and certificates';
const SCRAPE = '6. Scrape the metrics with Prometheus over TLS';

it('the guide leads from cluster init to systemd, the registry and a scrape over TLS', { skip }, async (context) => {
  assert.ok(hasUsers);
  const prometheus = requireToolchain(context, await findTool('prometheus'));
  if (prometheus === undefined) return;
  const directory = makeTemporaryDirectory('sluice-secure-cluster');
  const stop = new AbortController();
  context.after(() => {
    stop.abort();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  await runSuccessfully('sh', ['-ec', NETWORK]);
  await buildArchive(directory);
  const archive = readdirSync(directory).find((name) => name.endsWith('.tar.gz'))!;
  const onWorkstation = (script: string) => onMachine(`${UNPACK}\n${script}`, { workingDirectory: directory });

  await onWorkstation(`${typed(INIT)}\n${block(INIT)}`);
  const nodes = IDS.map(async (id) => {
    const network = `node-${id}`;
    const workingDirectory = join(directory, network);
    mkdirSync(workingDirectory);
    cpSync(join(directory, 'sluice-cluster', network), workingDirectory, { recursive: true });
    linkSync(join(directory, archive), join(workingDirectory, archive));
    const script = `${UNPACK}\n${block('2. Start the nodes under systemd')}\nwait $main`;
    const options = { network, workingDirectory, signal: stop.signal, timeoutMs: NODE_LIFETIME_MS };
    assert.fail(`node ${id} has stopped:\n${await onMachine(script, options)}`);
  });

  // Two lines are not on the page, where the reader waits for "Sluice is ready" and saves the password.
  const remainingSteps = `sluice wait --profile secured --min-brokers 3 --timeout 100s
${typed('3. Connect as the administrator')}
{ ${typed('4. Create a user for each application')}; } > user.out
awk '$2 == "SCRAM-SHA-256" { print $3 }' user.out > billing.password
${block('5. Use the schema registry')}
${block(SCRAPE)}`;
  const printed = await Promise.race([onWorkstation(remainingSteps), ...nodes]);
  assert.match(printed!, /^orders +\S+ +1 +3$[\s\S]*^\["orders-value"\]$/m);

  const configFile = join(directory, 'monitoring', 'prometheus.yml');
  writeFileSync(configFile, block(SCRAPE, 'yaml'));
  await startPrometheus(context, prometheus, configFile);
  await untilPasses(async () => {
    const targets = await query('up{job="sluice"}');
    assert.deepEqual(
      targets.map(({ metric, value }) => `${metric['instance']} ${value[1]}`).sort(),
      IDS.map((id) => `10.0.0.${id}:8092 1`),
    );
  });
});
