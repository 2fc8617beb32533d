/**
 * Follows docs/guides/deployment.md on a machine without Node: the archive, the unit, an upgrade, and several brokers. The machine is
 * this sandbox with overlays on the directories that change. Shell functions stand in for systemd.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { codePath, projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';

/** In a namespace of users there is only one user. */
const hasUsers = insideSandbox() && /\b4294967295$/m.test(readFileSync('/proc/self/uid_map', 'utf8'));
const skip = !hasUsers && process.env['CI'] !== 'true' && 'creating a user needs a sandbox of root';
const blocks = (heading: string, language?: string) => blocksOf('guides/deployment.md', heading, language);

const MACHINE = `
mkdir layers; mount -t tmpfs none layers
for folder in /etc /opt /usr/local /var; do
  mkdir -p layers$folder/upper layers$folder/work
  mount -t overlay none -o lowerdir=$folder,upperdir=layers$folder/upper,workdir=layers$folder/work $folder
done
ip address add 10.0.0.1/32 dev lo
export PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin HOME=$PWD
for node in $(type -ap node); do mount --bind /dev/null $node; done
if node --version; then exit 1; fi

unit() { sed -n "s/^$1=//p" /etc/systemd/system/sluice.service; }
stop() { kill $main; wait $main; }
journalctl() { sluice wait --brokers 10.0.0.1:9092; }
systemctl() {
  if [ $1 = daemon-reload ]; then systemd-analyze verify /etc/systemd/system/sluice.service 2>&1 | { ! grep sluice; }; return; fi
  if [ $1 = restart ]; then stop; fi
  (cd $(unit WorkingDirectory); exec setpriv --reuid $(unit User) --regid $(unit User) --clear-groups --reset-env $(unit ExecStart)) &
  main=$!
}`;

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
  await runSuccessfully(process.execPath, [codePath('scripts/release/build-archive.ts')], {
    workingDirectory: directory,
  });
  const inBackground = (heading: string) => `${blocks(heading)[0]!.replace(/ *#.*/, '')} & main=$!`;
  const script = `${MACHINE}
${unpack}
grep -m 1 'Node.js is licensed' /opt/sluice/node/LICENSE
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
  const options = { workingDirectory: directory };
  const { stdout } = await runSuccessfully(
    'unshare',
    ['--mount', '--pid', '--kill-child', '--mount-proc', 'bash', '-ec', script],
    options,
  );
  assert.match(stdout.toString(), /"orders"[\s\S]*running-\d+[\s\S]*^lamp$/m);
});
