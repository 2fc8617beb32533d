import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError, systemErrorCode } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import { logDirectories } from '../../../../server/broker/log-options.ts';
import { lockOwner } from '../../../../server/system/files/directory-lock.ts';
import {
  backgroundProcessId,
  forgetBackgroundProcess,
  stopBackgroundProcess,
} from '../../../../server/system/process/background-process.ts';
import { duration } from '../../input/times.ts';
import { printJson, printLine } from '../../output/output.ts';
import { type ConfigurationOptions, loadConfiguration } from '../start/configuration.ts';

interface StopOptions extends ConfigurationOptions {
  readonly timeout: string;
  readonly json: boolean;
}

const POLL_MS = 25;

export async function stopBroker(options: StopOptions): Promise<void> {
  const deadlineMs = systemClock.monotonicMs() + duration('--timeout', options.timeout);
  const directory = logDirectories(loadConfiguration(options))[0]!;
  const processId = backgroundProcessId(directory);
  if (processId === undefined) rejectOtherOwner(directory);
  else terminate(processId, directory);
  while (processId !== undefined && backgroundProcessId(directory) === processId) {
    if (systemClock.monotonicMs() >= deadlineMs) {
      throw new SluiceError('STOP_FAILED', `process ${processId} is still running after ${options.timeout}`, {
        remedy:
          'Check sluice.out in the data directory to see what it is waiting for. Running sluice stop again ends it immediately.',
      });
    }
    await sleep(systemClock, POLL_MS);
  }
  forgetBackgroundProcess(directory);
  if (options.json) printJson({ stopped: processId !== undefined, dataDirectory: directory });
  else if (processId === undefined) printLine(`No broker is running with data in ${directory}`);
  else printLine(`Sluice has stopped (data in ${directory})`);
}

/** The owner may be an application with an embedded broker, or a process managed by a supervisor. */
function rejectOtherOwner(directory: string): void {
  const owner = lockOwner(directory);
  if (owner === undefined) return;
  throw new SluiceError(
    'STOP_FAILED',
    `process ${owner} is using ${directory}, but sluice start --detach did not start it`,
    {
      remedy: 'Stop it where it was started.',
    },
  );
}

function terminate(processId: number, directory: string): void {
  try {
    stopBackgroundProcess(directory);
  } catch (cause) {
    if (systemErrorCode(cause) === 'ESRCH') return;
    throw new SluiceError('STOP_FAILED', `you lack permission to stop process ${processId}`, {
      cause,
      remedy: 'Run the command as the user who started it.',
    });
  }
}
