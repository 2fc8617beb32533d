/** Starts PostgreSQL with logical replication on the loopback interface. All of its files are in a temporary directory. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unusedPorts } from '../../harness/system/ports.ts';
import { endChild, endWithThisProcess, runProgram, runSuccessfully } from '../../harness/system/program.ts';
import { type Available, absent } from '../../harness/system/toolchain.ts';
import { waitFor } from '../wait-for.ts';

/** Debian's packages have a directory for each release here. */
const RELEASES = '/usr/lib/postgresql';
const DATABASE = 'postgres';
const STOP_GRACE_MS = 10_000;

/** The directory of PostgreSQL's programs, or the reason why it is not available. */
export async function findPostgres(): Promise<Available<string>> {
  const releases = existsSync(RELEASES) ? readdirSync(RELEASES).map(Number) : [];
  if (releases.length === 0) return absent('no PostgreSQL: install the package postgresql');
  const programs = join(RELEASES, `${Math.max(...releases)}`, 'bin');
  // PostgreSQL does not run as root.
  const { exitCode, stderr } = await runProgram(...asUser(join(programs, 'postgres'), ['--version']));
  return exitCode === 0 ? { value: programs } : absent(`PostgreSQL does not run: ${stderr}`);
}

/** The command and its parameters, as the user of Debian's package if this process belongs to root. */
function asUser(command: string, parameters: readonly string[]): [string, readonly string[]] {
  if (process.getuid?.() !== 0) return [command, parameters];
  return ['setpriv', ['--reuid=postgres', '--regid=postgres', '--clear-groups', command, ...parameters]];
}

export class Postgres {
  readonly port: number;
  readonly user = 'sluice';
  readonly password = randomBytes(16).toString('hex');
  readonly database = DATABASE;
  readonly #programs: string;
  readonly #directory: string;
  #process: ChildProcess | undefined;

  static async start(programs: string): Promise<Postgres> {
    const [port] = await unusedPorts(1);
    const postgres = new Postgres(programs, port!);
    await postgres.#start();
    return postgres;
  }

  private constructor(programs: string, port: number) {
    this.#programs = programs;
    this.port = port;
    this.#directory = mkdtempSync(join(tmpdir(), 'sluice-postgres-'));
  }

  async #start(): Promise<void> {
    const data = join(this.#directory, 'data');
    const passwordFile = join(this.#directory, 'password');
    const log = join(this.#directory, 'output.log');
    writeFileSync(passwordFile, this.password, { mode: 0o600 });
    if (process.getuid?.() === 0) await runSuccessfully('chown', ['-R', 'postgres:', this.#directory]);
    await runSuccessfully(
      ...asUser(join(this.#programs, 'initdb'), [
        '--pgdata',
        data,
        '--username',
        this.user,
        '--auth',
        'scram-sha-256',
        '--pwfile',
        passwordFile,
        '--no-sync',
        '--no-locale',
        '--encoding',
        'UTF8',
      ]),
    );
    const settings = {
      listen_addresses: '127.0.0.1',
      port: this.port,
      unix_socket_directories: '',
      wal_level: 'logical',
      fsync: 'off',
    };
    const parameters = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
    const output = openSync(log, 'a');
    const [command, rest] = asUser(join(this.#programs, 'postgres'), ['-D', data, ...parameters]);
    this.#process = spawn(command, rest, { stdio: ['ignore', output, output] });
    closeSync(output);
    endWithThisProcess(this.#process);
    const isReady = await waitFor(
      async () => (await runProgram(...this.#psql('SELECT 1'))).exitCode === 0,
      (ready) => ready || this.#process!.exitCode !== null,
    );
    if (isReady) return;
    const lastOutput = readFileSync(log, 'utf8').slice(-4000);
    await this.remove();
    throw new Error(`PostgreSQL did not start:\n${lastOutput}`);
  }

  /** Runs SQL statements and returns the rows as text. */
  async query(sql: string): Promise<string> {
    return (await runSuccessfully(...this.#psql(sql))).stdout.toString();
  }

  #psql(sql: string): [string, readonly string[], { readonly environment: Readonly<Record<string, string>> }] {
    const address = ['--host', '127.0.0.1', '--port', `${this.port}`, '--username', this.user, this.database];
    const format = ['--no-psqlrc', '--quiet', '--tuples-only', '--no-align', '--set', 'ON_ERROR_STOP=1'];
    const environment = { PGPASSWORD: this.password };
    return [join(this.#programs, 'psql'), [...address, ...format, '--command', sql], { environment }];
  }

  async remove(): Promise<void> {
    // The signal of a fast shutdown, which does not wait for connections.
    this.#process?.kill('SIGINT');
    if (this.#process !== undefined) await endChild(this.#process, STOP_GRACE_MS);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
