/**
 * Changes the cluster between the preview and the confirmation of every destructive action, in the console and at the CLI's
 * prompt. A new route or a new command with --yes fails here until it has a row, or a reason why it needs none.
 */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { findRoute } from '../../../src/server/http/router.ts';
import { commandsOf, createProgram, pathOf } from '../../../src/tools/cli/program.ts';
import { ROUTES } from '../../../src/tools/console/web-console.ts';
import type { ShownPlan } from '../../../src/tools/inspect/plans/plan.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { Site } from '../cli/command-rules/site.ts';
import { RACES, type Race, WITHOUT_RACE } from './outdated-previews/races.ts';

const partsOf = (request: string) => request.split(' ') as [method: string, path: string];

it('every destructive action is in the table', () => {
  const actions = [
    ...ROUTES.filter(({ plan }) => typeof plan === 'function').map(({ method, path }) => `${method} ${path}`),
    ...commandsOf(createProgram('0'))
      .filter(({ options }) => options.some(({ long }) => long === '--yes'))
      .map((command) => pathOf(command).replace('sluice ', '')),
  ];
  const covered = RACES.flatMap(({ requests = [], commands = [] }) => [
    ...requests.map(([request]) => {
      const [method, path] = partsOf(request);
      return `${method} ${findRoute(ROUTES, method, `/api${path}`).route!.path}`;
    }),
    ...commands.map((line) => line.split(' ', 2).join(' ')),
  ]);
  assert.deepEqual([...new Set(covered), ...Object.keys(WITHOUT_RACE)].sort(), actions.sort());
});

describe('between the preview and the confirmation', () => {
  let site: Site;
  let page: ConsoleClient;
  let runs = 0;

  before(async () => {
    site = await Site.start();
    page = await openConsole({ bootstrapServers: site.cluster.broker(1).address });
    await page.call('POST', '/api/session', { user: 'admin', password: 'secret' });
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await site.close();
  });

  /** `preview` resolves to a function that confirms, and returns the error message, if any. */
  async function check(race: Race, preview: (name: string) => Promise<() => Promise<string | undefined>>) {
    const name = `n${++runs}x`;
    await race.prepare(site, name);
    await site.settle();
    const confirm = await preview(name);
    await race.meanwhile(site, name);
    await site.settle();
    const state = race.check === undefined ? await site.state() : undefined;
    const error = await confirm();
    if (race.refused === undefined) assert.equal(error, undefined);
    else assert.match(error ?? 'it was applied', race.refused);
    await site.settle();
    if (race.check === undefined) assert.deepEqual(await site.state(), state);
    else await race.check(site, name);
  }

  it('a change that was previewed as rejected is not applied once it has become possible', async () => {
    await site.output('topics create taken');
    const { preview, refusal } = await page.call<ShownPlan>('POST', '/api/plans/topics', { name: 'taken' });
    assert.match(refusal!, /exists/);
    await site.output('topics delete taken');
    assert.equal(await page.failure('POST', '/api/topics', { name: 'taken', preview }), 'PREVIEW_OUTDATED');
  });

  for (const race of RACES) {
    const outcome = race.refused === undefined ? 'does what it previewed' : 'is refused';
    for (const [request, template = {}] of race.requests ?? []) {
      it(`${race.title}: ${request} ${outcome}`, () =>
        check(race, async (name) => {
          const [method, path] = partsOf(request.replaceAll('NAME', name));
          const body = JSON.parse(JSON.stringify(template).replaceAll('NAME', name));
          const { preview, refusal } = await page.call<ShownPlan>(method, `/api/plans${path}`, body);
          assert.equal(refusal, undefined);
          return () => page.call(method, `/api${path}`, { ...body, preview }).then(() => undefined, String);
        }));
    }
    for (const line of race.commands ?? []) {
      it(`${race.title}: ${line} ${outcome}`, () =>
        check(race, async (name) => {
          const input = new PassThrough();
          let onError = (_: string): void => undefined;
          const asked = new Promise<void>((resolve) => {
            onError = (text) => void (text.includes('[y/N]') && resolve());
          });
          const ended = site.run(line.replaceAll('NAME', name), { terminal: ['stdin', 'stderr'], input, onError });
          assert.equal(await Promise.race([asked, ended]), undefined, 'the command did not prompt');
          return async () => {
            input.end('y\n');
            const { code, stderr } = await ended;
            return code === 0 ? undefined : stderr.slice(stderr.indexOf('[y/N]'));
          };
        }));
    }
  }
});
