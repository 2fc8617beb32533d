/** The manual lists all error codes, events and options of the client. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../test/harness/system/paths.ts';

const readPage = (page: string): string => readFileSync(join(projectRoot, 'docs', page), 'utf8');
const folder = join(projectRoot, 'src', 'client');
/** The admin also raises Kafka's codes itself, which the page does not list. */
const OTHER_FOLDERS = /^(queue.)?admin/;
const sources = [
  join(projectRoot, 'src', 'common', 'network', 'channel.ts'),
  ...readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.includes('.test.') && !OTHER_FOLDERS.test(file))
    .map((file) => join(folder, file)),
].map((file) => readFileSync(file, 'utf8'));

function found(pattern: RegExp): string[] {
  return [...new Set(sources.flatMap((text) => [...text.matchAll(pattern)].map((match) => match[1]!)))].sort();
}

test('every error code of the client is documented', () => {
  const docs = readPage('runbooks/client-errors.md');
  const codes = found(/(?:new SluiceError|misused|failed|#error)\(\s*'([A-Z_]+)'/g);
  assert.ok(codes.length > 20, String(codes));
  assert.deepEqual(
    codes.filter((code) => !docs.includes(`\`${code}\``)),
    [],
  );
});

test('every event is documented', () => {
  const docs = readPage('guides/clients.md');
  const events = found(/channel\('(sluice:[a-z:-]+)'\)/g);
  assert.ok(events.length >= 9, String(events));
  const isDocumented = (event: string): boolean =>
    docs.includes(event) || docs.includes(`\`:${event.split(':').at(-1)}\``);
  assert.deepEqual(
    events.filter((event) => !isDocumented(event)),
    [],
  );
});

const PAGES_OF_OPTIONS = {
  ClusterOptions: 'guides/clients.md',
  ProducerOptions: 'guides/producer.md',
  ConsumerOptions: 'guides/consumer.md',
  FetchSettings: 'guides/consumer.md',
};

for (const [type, page] of Object.entries(PAGES_OF_OPTIONS)) {
  test(`every option of ${type} is documented`, () => {
    const docs = readPage(page);
    const bodies = found(new RegExp(`^export interface ${type} (.*?)^\\}`, 'gms'));
    assert.equal(bodies.length, 1);
    const names = bodies[0]!.match(/(?<=^ {2}readonly )\w+(?=\?:)/gm) ?? assert.fail('no option was found');
    assert.deepEqual(
      names.filter((name) => !docs.includes(`\`${name}\``)),
      [],
    );
  });
}
