/** An export can be edited in a spreadsheet and imported again. Needs LibreOffice Calc (`soffice`). */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Client } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../src/testing/test-cluster.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';

const CONTENTS = [
  [null, '', 'null', "'quoted", 'base64:AA==', Buffer.of(0, 0xff), '서울 grün 🙂', ' padded ', '12" pipe'],
  ['=1+1', '+49 30 1234', '-5', '@home', '9007199254740993001', '00042', '4711', 'a,b;c\t"d"', 'two\nlines'],
  ['{"id":1,"note":"a, b"}', '2026-05-01', '19.90', '1e5', '1,000', '.5', 'true', '50%', '1/2', 'a\0b'],
].flat();
/** The filter options are the separator's code, the quote's code, and 76 for UTF-8. */
const FILTER = 'Text - txt - csv (StarCalc)';
const SEPARATORS = { comma: 44, semicolon: 59, tab: 9 };

test('records survive when LibreOffice opens an export and saves it again', async (context) => {
  const home = makeTemporaryDirectory('sluice-libreoffice');
  context.after(() => rmSync(home, { recursive: true, force: true }));
  await using cluster = await startCluster({ topics: ['source', ...Object.keys(SEPARATORS)] });
  await using client = new Client({ brokers: cluster.bootstrapServers });
  const sluice = new SluiceCommand({ brokers: cluster.bootstrapServers, cwd: home });
  await client
    .producer()
    .sendAll(CONTENTS.map((each) => ({ topic: 'source', key: each, value: each, headers: { trace: each } })));
  const read = async (topic: string) =>
    (await sluice.output(['consume', topic, '--offset', ':end', '--json']))
      .trimEnd()
      .split('\n')
      .map((line) => ({ ...JSON.parse(line), topic: undefined }));
  await sluice.output(['consume', 'source', '--offset', ':end', '--format', 'csv', '--output', 'export.csv']);
  const expected = await read('source');
  assert.equal(expected.length, CONTENTS.length);

  for (const [name, code] of Object.entries(SEPARATORS)) {
    const profile = `-env:UserInstallation=${pathToFileURL(join(home, 'profile'))}`;
    const conversion = [`--infilter=${FILTER}:44,34,76`, '--convert-to', `csv:${FILTER}:${code},34,76`];
    await promisify(execFile)('soffice', [profile, '--headless', ...conversion, '--outdir', name, 'export.csv'], {
      cwd: home,
    });
    const saved = join(home, name, 'export.csv');
    assert.notDeepEqual(readFileSync(saved), readFileSync(join(home, 'export.csv')));
    await sluice.output(['produce', name, saved, '--format', 'csv', '--keep-partitions']);
    assert.deepEqual(await read(name), expected, name);
  }
});
