/**
 * Applies every action of the console twice, once as its button does and once with its equivalent command, and compares the
 * results. A new route that changes something fails here until it has a row.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { findRoute } from '../../../src/server/http/router.ts';
import { EquivalentCommands } from '../../../src/tools/console/api/equivalent-commands.ts';
import { ROUTES } from '../../../src/tools/console/web-console.ts';
import type { ShownPlan } from '../../../src/tools/inspect/plans/plan.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { parsed } from '../../harness/sluice/shell-commands.ts';
import { Site } from '../cli/command-rules/site.ts';
import { type Action, actionsOn, WITHOUT_BUTTON } from './equivalent-commands/actions.ts';

const commands = new EquivalentCommands({ id: null, bootstrap: '', isSecured: true });

function routeOf({ request }: Action) {
  const [method, path] = request.split(' ') as [string, string];
  return { method, path, route: findRoute(ROUTES, method, `/api${path.split('?')[0]}`).route! };
}

it('every action of the console is in the table', () => {
  const nameOf = ({ method, path }: (typeof ROUTES)[number]) => `${method} ${path}`;
  const changing = ROUTES.filter(({ plan }) => plan !== undefined && plan !== 'changes nothing').map(nameOf);
  const covered = new Set(actionsOn('name', commands).map((action) => nameOf(routeOf(action).route)));
  assert.deepEqual([...covered, ...WITHOUT_BUTTON].sort(), changing.sort());
});

describe('the equivalent command does the same as the button', () => {
  let site: Site;
  let page: ConsoleClient;

  before(async () => {
    site = await Site.start();
    page = await openConsole({ bootstrapServers: site.cluster.broker(1).address });
    await page.call('POST', '/api/session', { user: 'admin', password: 'secret' });
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await site.close();
  });

  async function click(action: Action): Promise<void> {
    const { method, path, route } = routeOf(action);
    if (typeof action.body === 'string') {
      const headers = {
        origin: page.url,
        'sec-fetch-site': 'same-origin',
        cookie: page.cookie,
        'content-type': 'application/octet-stream',
      };
      const { status, text } = await page.send(method, `/api${path}`, headers, action.body);
      return assert.equal(status, 200, text);
    }
    const { body = {} } = action;
    const plan = route.plan === 'only adds' ? undefined : await page.call<ShownPlan>(method, `/api/plans${path}`, body);
    await page.call(method, `/api${path}`, { ...body, preview: plan?.preview });
  }

  /** At a terminal, where the user confirms any prompt. */
  async function paste({ command, typed }: Action): Promise<void> {
    for (const { args, input: piped } of parsed([command])) {
      const input = typed ?? piped;
      const { code, stderr } = await site.run(
        args,
        input ? { input } : { terminal: ['stdin', 'stderr'], input: 'y\n' },
      );
      assert.equal(code, 0, `${command}: ${stderr}`);
    }
  }

  async function outcomeOf(index: number, name: string, apply: (action: Action) => Promise<void>): Promise<string> {
    const action = actionsOn(name, commands)[index]!;
    const observe = async () => {
      await site.settle();
      return (await action.observe(site)).replaceAll(name, 'NAME');
    };
    for (const step of action.prepare ?? [])
      await (typeof step === 'string' ? site.output(step, { input: 'a\nb\nc\n' }) : step(site));
    assert.doesNotMatch(await observe(), action.expected);
    await apply({ ...action, ...(await action.select?.(site)) });
    return eventually(async () => {
      const outcome = await observe();
      assert.match(outcome, action.expected);
      return outcome;
    });
  }

  for (const [index, { command }] of actionsOn('NAME', commands).entries()) {
    it(command, async () => {
      assert.equal(await outcomeOf(index, `paste${index}x`, paste), await outcomeOf(index, `click${index}x`, click));
    });
  }
});
