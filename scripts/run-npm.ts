/** Runs npm and other commands for the scripts that pack and release. */
import { runSuccessfully } from '../test/harness/system/program.ts';

const COMMAND_TIMEOUT_MS = 600_000;

/** On Windows, npm is a batch file that only a shell can start, but npm tells its scripts where its program is. */
export function npm(folder: string, ...parameters: readonly string[]): Promise<string> {
  const program = process.env['npm_execpath'];
  return program?.endsWith('npm-cli.js')
    ? run(folder, process.execPath, [program, ...parameters])
    : run(folder, 'npm', parameters);
}

/** Returns the output. */
export async function run(workingDirectory: string, command: string, parameters: readonly string[]): Promise<string> {
  const { stdout } = await runSuccessfully(command, parameters, { workingDirectory, timeoutMs: COMMAND_TIMEOUT_MS });
  return stdout.toString().trimEnd();
}
