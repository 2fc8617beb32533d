/**
 * A Linux server without Node, for the recipes that change a machine. It is this sandbox with overlays on the directories that
 * change. Shell functions stand in for systemd.
 */
import { NODE_LICENSE_FLAGS } from '../compat/node-license.ts';
import { codePath } from '../harness/system/paths.ts';
import { type ProgramOptions, runSuccessfully } from '../harness/system/program.ts';
import { insideSandbox, isRealRoot } from '../harness/system/sandbox.ts';

/** In a namespace of users there is only one user. */
export const hasUsers = insideSandbox() && isRealRoot();
export const skip = !hasUsers && process.env['CI'] !== 'true' && 'creating a user needs a sandbox of root';

const MACHINE = `
mkdir -p layers; mount -t tmpfs none layers
for folder in /etc /opt /usr/local /var; do
  mkdir -p layers$folder/upper layers$folder/work
  mount -t overlay none -o lowerdir=$folder,upperdir=layers$folder/upper,workdir=layers$folder/work $folder
done
export PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin HOME=$PWD
for node in $(type -ap node); do mount --bind /dev/null $node; done
if node --version; then exit 1; fi

unit() { sed -n "s/^$1=//p" /etc/systemd/system/sluice.service; }
stop() { kill $main; wait $main; }
systemctl() {
  if [ $1 = daemon-reload ]; then systemd-analyze verify /etc/systemd/system/sluice.service 2>&1 | { ! grep sluice; }; return; fi
  if [ $1 = restart ]; then stop; fi
  (cd $(unit WorkingDirectory); exec setpriv --reuid $(unit User) --regid $(unit User) --clear-groups --reset-env $(unit ExecStart)) &
  main=$!
}`;

/** Packs the current build into a standalone archive in this directory. */
export async function buildArchive(workingDirectory: string): Promise<void> {
  const parameters = [codePath('scripts/release/build-archive.ts'), ...NODE_LICENSE_FLAGS];
  await runSuccessfully(process.execPath, parameters, { workingDirectory });
}

interface MachineOptions extends Omit<ProgramOptions, 'environment'> {
  /** The home directory, which is all that outlasts the script. */
  readonly workingDirectory: string;
  /** The name of a network namespace. Default: the network of the sandbox. */
  readonly network?: string;
}

/** Runs lines of bash as root on a fresh machine, and returns their output. `$main` is the process of the unit. */
export async function onMachine(script: string, { network, ...options }: MachineOptions): Promise<string> {
  const enter = network === undefined ? [] : ['ip', 'netns', 'exec', network];
  const isolate = ['unshare', '--mount', '--pid', '--kill-child', '--mount-proc'];
  // Proxies and profiles from the environment of the tests do not belong on the machine.
  const command = ['-i', `PATH=${process.env['PATH']}`, ...enter, ...isolate, 'bash', '-ec', `${MACHINE}\n${script}`];
  return String((await runSuccessfully('env', command, options)).stdout);
}
