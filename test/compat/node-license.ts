/** Lets tests build archives offline with a Node that has no license file, which would otherwise be downloaded. */
import { join } from 'node:path';
import { installedLicense } from '../../scripts/release/node-runtime.ts';
import { projectRoot } from '../harness/system/paths.ts';

export const NODE_LICENSE_FLAGS: readonly string[] =
  installedLicense() === undefined ? ['--node-license', join(projectRoot, 'test', 'compat', 'node-license.txt')] : [];
