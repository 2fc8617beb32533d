/** The tracing libraries, bundlers and package managers in clients/tracing. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { clientsDirectory } from '../system/paths.ts';
import { requireToolchain } from '../system/toolchain.ts';

export const toolsDirectory: string = join(clientsDirectory, 'tracing');
export const toolPackages: string = join(toolsDirectory, 'node_modules');
export const requireTool: NodeJS.Require = createRequire(join(toolsDirectory, 'package.json'));

/** If they are not installed, the test is skipped, or fails in CI. */
export function hasNodeTools(context: TestContext): boolean {
  const reason = 'no tracing libraries: node test/compat/prepare.ts';
  return requireToolchain(context, existsSync(join(toolPackages, 'yarn')) ? { value: true } : { reason }) === true;
}
