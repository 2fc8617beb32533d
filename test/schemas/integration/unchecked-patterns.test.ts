/** The CLI and the console with a JSON Schema whose pattern Sluice cannot enforce. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { z } from 'zod';
import { Client, jsonSchema, startBroker } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

test('the CLI and the console reject a pattern that they cannot enforce, and accept a copy without it', async (context) => {
  const cwd = makeTemporaryDirectory('sluice-patterns');
  context.after(() => rmSync(cwd, { recursive: true }));
  await using broker = await startBroker({ schemaRegistry: true, topics: ['twins'] });
  await using client = new Client({ brokers: broker.bootstrapServers });
  await using page = await openConsole({ bootstrapServers: broker.bootstrapServers });
  const sluice = new SluiceCommand({ brokers: broker.bootstrapServers, cwd });
  const run = (line: string, input = '') => sluice.run(line.split(' '), { input });
  const succeeds = async (line: string, input?: string): Promise<void> => {
    const { code, stderr } = await run(line, input);
    assert.equal(code, 0, stderr);
  };
  const request = (subject: string, value: string) =>
    ['POST', '/api/topics/twins/records', { records: [{ key: null, value, valueSchema: { subject } }] }] as const;
  const value = jsonSchema({ schema: z.string().regex(/^(.)\1$/) });
  await client.producer({ value }).send({ topic: 'twins', value: 'aa' });
  writeFileSync(join(cwd, 'twins.json'), JSON.stringify({ type: 'string', pattern: '^(.)\\1$' }));
  writeFileSync(join(cwd, 'copy.json'), JSON.stringify({ type: 'string' }));

  for (const flags of ['--schema latest', '--schema-file twins.json', '-k ab --key-schema twins-value']) {
    const { code, stderr } = await run(`produce twins ${flags}`, '"ab"\n');
    assert.notEqual(code, 0);
    assert.match(stderr, /the pattern .* cannot be enforced\n.*a copy of the schema/);
  }
  assert.equal(await page.failure(...request('twins-value', '"ab"')), 'INVALID_SCHEMA');

  await succeeds('schemas register twins-unchecked copy.json');
  await succeeds('produce twins --schema twins-unchecked', '"bb"\n');
  await page.call(...request('twins-unchecked', '"cc"'));
  await succeeds('schemas register twins-value copy.json');
  await succeeds('produce twins --schema latest', '"dd"\n');
  await succeeds('schemas delete twins-value 2 --yes');
  const values: unknown[] = [];
  for await (const each of client.consumer({ topics: ['twins'], until: 'end', value })) values.push(each.value);
  assert.deepEqual(values, ['aa', 'bb', 'cc', 'dd']);
});
