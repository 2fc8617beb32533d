/** Brokers recover the data directories of a released version that was killed during a change of several files. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { describe } from './capture-data.ts';
import { configOf, fileNameOf, filesIn, INTERRUPTIONS } from './capture-interrupted.ts';
import { restoreTree } from './file-tree.ts';

const folder = join(projectRoot, 'test/released/786f72c');
/** What 786f72c itself had after a restart. */
const contents = JSON.parse(readFileSync(join(folder, 'interrupted.json'), 'utf8')) as Readonly<
  Record<string, unknown>
>;
/** Names of what only exists during a change. The next checkpoint replaces a `.tmp` file. */
const TEMPORARY = /-future$|-delete$|\.(cleaned|swap|deleted)$/;

for (const [index, title] of Object.keys(INTERRUPTIONS).entries()) {
  test(`no record of 786f72c is lost or duplicated after a kill -9 ${title}`, async () => {
    const root = makeTemporaryDirectory('sluice-released');
    try {
      restoreTree(join(folder, fileNameOf(index)), root);
      const directoryOfReplica = (): string => filesIn(root).find((path) => path.endsWith('/moving-0')) ?? 'none';
      const [destination] = filesIn(root)
        .find((path) => path.endsWith('-future'))!
        .split('/');
      const config = { ...configOf(root), 'log.segment.delete.delay.ms': '0' };
      await using broker = await startTestBroker({ dataDirectory: root, config });
      const address = `127.0.0.1:${broker.port}`;
      assert.deepEqual(await describe(address), contents[title]);
      // The broker continues the move and removes the files in the background.
      await until(() => !filesIn(root).some((path) => TEMPORARY.test(path)));
      assert.equal(directoryOfReplica(), `${destination}/moving-0`);
      assert.deepEqual(await describe(address), contents[title], 'after the move');
      assert.deepEqual(
        broker.lines.filter(({ level }) => level === 'error'),
        [],
      );
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  });
}
