/** Starts a test cluster and its control server, and removes both when the user's command or the parent process ends. */
import { messageOf, SluiceError, systemErrorCode } from '../../../../common/base/errors.ts';
import type { LogLevel } from '../../../../common/base/logging/logger.ts';
import { makeTemporaryDirectory } from '../../../../server/system/files/temporary-directory.ts';
import { unsyncedDisk } from '../../../../server/system/files/unsynced-disk.ts';
import { ForegroundCommand } from '../../../../server/system/process/foreground-command.ts';
import { onParentEnd } from '../../../../server/system/process/parent-process.ts';
import { addressesOf } from '../../../../testing/control/call-server.ts';
import { openControlServer } from '../../../../testing/control/control-server.ts';
import {
  type ControlledClusterOptions,
  startControlledCluster,
} from '../../../../testing/control/controlled-cluster.ts';
import { configAssignment, portNumber, wholeNumber } from '../../input/arguments.ts';
import { onOutputClosed, printJsonLine } from '../../output/output.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { commandEnvironment } from './command-environment.ts';

interface Flags {
  readonly brokers: string;
  readonly port?: string;
  readonly topic: readonly string[];
  readonly user: readonly string[];
  readonly tls: boolean;
  readonly schemaRegistry: boolean;
  readonly set: readonly string[];
  readonly logLevel: LogLevel;
}

export async function runWithCluster([program, ...args]: readonly string[], flags: Flags): Promise<void> {
  const options = clusterOptionsOf(flags);
  await (program === undefined ? serveParent(options) : runCommand(program, args, options));
}

async function serveParent(options: ControlledClusterOptions): Promise<void> {
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  const watches = [onStopSignal(stop), onParentEnd(stop)];
  // If the parent exited before the watch began, its closed pipe is the only sign.
  onOutputClosed(stop);
  try {
    await using cluster = await startControlledCluster(options);
    await using control = await openControlServer(cluster);
    printJsonLine(addressesOf(cluster, control));
    await stopped;
  } finally {
    for (const endWatch of watches) endWatch();
  }
}

async function runCommand(program: string, args: readonly string[], options: ControlledClusterOptions): Promise<void> {
  const directory = makeTemporaryDirectory('sluice');
  const command = new ForegroundCommand();
  try {
    await using cluster = await startControlledCluster(options);
    await using control = await openControlServer(cluster);
    process.exitCode = await command
      .run(program, args, commandEnvironment(cluster, control, directory))
      .catch((error) => {
        throw cannotRun(program, error);
      });
  } finally {
    await unsyncedDisk.removeTree(directory);
    command.close();
  }
}

function clusterOptionsOf(flags: Flags): ControlledClusterOptions {
  const { brokers, port = '0', topic, user, tls, schemaRegistry, set, logLevel } = flags;
  return {
    brokers: wholeNumber('--brokers', brokers, 1),
    port: portNumber(port),
    topics: Object.fromEntries(topic.map(topicOf)),
    ...(user.length > 0 && { users: Object.fromEntries(user.map(userOf)) }),
    tls,
    schemaRegistry,
    config: Object.fromEntries(set.map((each) => configAssignment('--set', each))),
    logLevel,
  };
}

function topicOf(text: string): [name: string, { partitions?: number }] {
  const [name, partitions] = text.split(/:(.*)/s) as [string, string?];
  return [name, partitions === undefined ? {} : { partitions: wholeNumber(`--topic ${name}:`, partitions, 1) }];
}

function userOf(text: string): [name: string, password: string] {
  const [name, password] = text.split(/=(.*)/s);
  if (name && password) return [name, password];
  // The text may contain a password.
  throw new SluiceError('INVALID_ARGUMENT', '--user needs a name and a password', {
    remedy: 'Use the format NAME=PASSWORD.',
  });
}

function cannotRun(program: string, cause: unknown): SluiceError {
  const name = JSON.stringify(program);
  if (program !== '' && systemErrorCode(cause) !== 'ENOENT') {
    return new SluiceError('COMMAND_NOT_EXECUTABLE', `the command ${name} cannot run: ${messageOf(cause)}`, {
      cause,
      remedy: 'Make the file executable, or run it through its interpreter.',
    });
  }
  const shell = process.platform === 'win32' ? 'cmd /c' : 'sh -c';
  return new SluiceError('COMMAND_NOT_FOUND', `there is no command ${name}`, {
    cause,
    remedy: `Check its name and PATH. To run a shell command line, use ${shell}.`,
  });
}
