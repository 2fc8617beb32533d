/**
 * Confluent's JavaScript client and @platformatic/kafka 2, installed into the cache on first use. Both run on a pinned
 * Node version, whose package has the headers that Confluent's addon is compiled against.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { cacheDirectory, clientsDirectory } from '../system/paths.ts';
import { runSuccessfully } from '../system/program.ts';
import { findRuntime, RUNTIME_VERSIONS } from '../system/runtimes.ts';
import { type Available, absent, buildOnce } from '../system/toolchain.ts';

export type Successor = 'confluent' | 'platformatic';

export interface InstalledSuccessor {
  /** The path of a Node executable that can load the client. */
  readonly node: string;
  /** The folder that has the client in its node_modules. */
  readonly directory: string;
}

export const SUCCESSOR_SOURCES: string = join(clientsDirectory, 'successors');
const BUILD_TIMEOUT_MS = 900_000;

export async function findSuccessor(name: Successor): Promise<Available<InstalledSuccessor>> {
  const { value: node, reason } = await findRuntime('node');
  if (node === undefined) return absent(reason);
  const lock = readFileSync(join(SUCCESSOR_SOURCES, 'package-lock.json'));
  const digest = createHash('sha256').update(lock).update(RUNTIME_VERSIONS.node).digest('hex').slice(0, 16);
  const directory = join(cacheDirectory(), `${name}-js-${digest}`);
  try {
    await buildOnce(directory, async (workingDirectory) => {
      for (const file of ['package.json', 'package-lock.json'])
        copyFileSync(join(SUCCESSOR_SOURCES, file), join(workingDirectory, file));
      const options = { workingDirectory, timeoutMs: BUILD_TIMEOUT_MS };
      await runSuccessfully('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], options);
      if (name !== 'confluent') return;
      // The package has librdkafka's source. Dynamic linking uses the machine's OpenSSL, zlib and zstd, and downloads nothing.
      const environment = { CKJS_LINKING: 'dynamic', npm_config_nodedir: dirname(dirname(node)) };
      await runSuccessfully('npm', ['run', 'build'], { ...options, environment });
      checkLibraries(workingDirectory);
    });
  } catch (error) {
    return absent(`the client ${name} cannot be installed: ${(error as Error).message}`);
  }
  return { value: { node, directory } };
}

/** librdkafka silently leaves out a feature whose headers it does not find. */
function checkLibraries(directory: string): void {
  const path = join(directory, 'node_modules/@confluentinc/kafka-javascript/deps/librdkafka/config.h');
  const config = readFileSync(path, 'utf8');
  const missing = ['SSL', 'ZLIB', 'ZSTD'].filter((library) => !config.includes(`#define WITH_${library} 1`));
  if (missing.length > 0)
    throw new Error(
      `librdkafka was built without ${missing.join(', ')}: install libssl-dev, zlib1g-dev and libzstd-dev`,
    );
}
