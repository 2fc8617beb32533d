/** Generates the name, the Node version, the entry points and the list of files in package.json. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MIN_NODE_VERSION } from '../../src/common/base/process/node-version.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { entryFields, FULL_ENTRIES, filesOf, modulePathOf, packageNames } from '../build/packages.ts';
import { writeGenerated } from './generated-page.ts';

const manifest = {
  ...JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')),
  name: packageNames().full,
  engines: { node: `>=${MIN_NODE_VERSION}` },
  ...entryFields(FULL_ENTRIES, 'dist/commonjs', (entry) => ({
    'sluice-source': `./src/${FULL_ENTRIES[entry]}.ts`,
    import: filesOf(`dist/${modulePathOf(entry)}`),
  })),
  files: [
    ...Object.keys(FULL_ENTRIES).flatMap((entry) => ['js', 'd.ts'].map((end) => `dist/${modulePathOf(entry)}.${end}`)),
    'dist/module',
    'dist/commonjs',
    'dist/bundle',
    '!dist/**/*.cache',
    '!dist/**/*.map',
    'README.md',
    'LICENSE',
    'NOTICE',
    'CHANGELOG.md',
    'SECURITY.md',
    'docs',
    '!docs/internals',
    'deploy/sluice.service',
    'deploy/monitoring/alerts.yaml',
    'deploy/monitoring/dashboard.json',
  ],
};
writeGenerated('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
