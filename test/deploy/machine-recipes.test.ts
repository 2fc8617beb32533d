/** Follows docs/guides/deployment.md on a machine without Node: the archive, the unit, an upgrade, and several brokers. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { buildArchive, hasUsers, onMachine, skip } from './machine.ts';

const blocks = (heading: string, language?: string) => blocksOf('guides/deployment.md', heading, language);

it('the systemd unit keeps the broker running when the OOM killer kills one of its children', () => {
  const unit = readFileSync(join(projectRoot, 'deploy/sluice.service'), 'utf8');
  const service = unit.split(/^(?=\[)/m).find((section) => section.startsWith('[Service]'))!;
  assert.deepEqual(service.match(/^OOMPolicy=.*/gm), ['OOMPolicy=continue']);
});

it('the archive runs without Node installed, under the systemd unit, and across an upgrade', { skip }, async (t) => {
  assert.ok(hasUsers);
  const directory = makeTemporaryDirectory('sluice-machine');
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const [build, unpack] = blocks('Install a standalone archive');
  const [createUser, enable] = blocks('Run a broker as a systemd service');
  // The tests have built already, and others use that build.
  const { scripts } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  assert.equal(
    scripts[/^npm run (\S+)/.exec(build!)![1]!],
    'node scripts/build.js && node scripts/release/build-archive.ts',
  );
  await buildArchive(directory);
  const inBackground = (heading: string) => `${blocks(heading)[0]!.replace(/ *#.*/, '')} & main=$!`;
  const script = `ip address add 10.0.0.1/32 dev lo
journalctl() { sluice wait --brokers 10.0.0.1:9092; }
${unpack}
grep -Em 1 'Node.js is licensed|A test built this archive' /opt/sluice/node/LICENSE
${createUser}
echo '${blocks('Run a broker as a systemd service', 'properties')[0]}' > /etc/sluice/server.properties
${enable}
export SLUICE_BROKERS=10.0.0.1:9092
echo lamp | sluice produce orders --compression zstd
until ls -l /proc/$main/fd | grep -q console.js; do sleep 0.2; done
${blocksOf('runbooks/upgrading.md', 'Upgrade a cluster')[0]}
curl -fsS --noproxy '*' localhost:8092/api/topics
ls /var/lib/sluice/.cache/sluice
systemctl restart sluice
sluice wait
sluice topics describe --under-replicated
stop
${inBackground('Use multiple CPU cores')}
sluice wait
sluice consume orders --from-beginning --max 1
stop
unset SLUICE_BROKERS
${inBackground('Run a local multi-broker cluster')}
sluice wait --brokers localhost:9094
stop`;
  assert.match(await onMachine(script, { workingDirectory: directory }), /"orders"[\s\S]*running-\d+[\s\S]*^lamp$/m);
});
