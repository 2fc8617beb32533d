/** The Node options and the environment of a process that runs tests. */
import { devNull } from 'node:os';
import { join } from 'node:path';
import { cacheDirectory } from '../../test/harness/system/paths.ts';
import type { Suite } from './test-selection.ts';

/**
 * Garbage is collected less often and without helper threads, because the tests use all cores themselves.
 * The runner passes the options to the processes of the test files.
 */
export const GARBAGE_COLLECTION: readonly string[] = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--single-threaded-gc',
];

/** A test that fails can leave a connection open, which would keep its process alive. */
export const FORCE_EXIT = '--test-force-exit';

/** Random tests use many more seeds outside the quick suites. */
export function environmentFor(isolation: Suite['isolation']): NodeJS.ProcessEnv {
  const env = {
    // Stripping the types is most of the start time of a process. Cached code makes coverage less precise.
    NODE_COMPILE_CACHE: process.env['NODE_V8_COVERAGE'] ? undefined : join(cacheDirectory(), 'compile-cache'),
    // No test may find the AWS account of this machine, or ask its metadata service.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'))),
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    SLUICE_POISON_BUFFERS: '1',
  };
  if (isolation !== 'shared') return { ...env, SLUICE_TEST_DEPTH: 'thorough' };
  // Loading the certificates would cost each Node process that these tests start 0.2 s of CPU time.
  return { ...env, NODE_EXTRA_CA_CERTS: undefined };
}
