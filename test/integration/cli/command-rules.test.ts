/** The habits that all commands share. A new command fails here until it is in `CHANGES` or `OTHERS`. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { Command } from 'commander';
import { commandsOf, createProgram, pathOf } from '../../../src/tools/cli/program.ts';
import { CHANGES, OTHERS } from './command-rules/changes.ts';
import { Site } from './command-rules/site.ts';

const COMMANDS = new Map(
  commandsOf(createProgram('0'))
    .filter(({ commands }) => commands.length === 0)
    .map((command) => [pathOf(command).replace('sluice ', ''), command]),
);
/** Only with --unclean, with --reverse, and for a user who exists. */
const DESTROY_WITH_OPTION = ['cluster elect-leaders', 'mirrors create', 'users create'];
const has = (command: Command, flag: string): boolean => command.options.some(({ long }) => long === flag);
const nameOf = (line: string): string => line.split(' ', 2).join(' ');

describe('every command', () => {
  it('either has a mutating test case, or is known to need no --dry-run', () => {
    const known = [...new Set(CHANGES.map(({ line }) => nameOf(line))), ...OTHERS];
    assert.deepEqual([...COMMANDS.keys()].sort(), known.sort());
  });

  it('accepts --dry-run if it is mutating, and --yes if it is destructive', () => {
    for (const [name, command] of COMMANDS) {
      const cases = CHANGES.filter(({ line }) => nameOf(line) === name);
      assert.equal(has(command, '--dry-run'), cases.length > 0, `${name} --dry-run`);
      assert.equal(
        has(command, '--yes'),
        cases.some(({ asks }) => asks !== undefined) || DESTROY_WITH_OPTION.includes(name),
        `${name} --yes`,
      );
    }
  });

  it('has the same short flags and aliases as the others', () => {
    const short: Record<string, string> = {
      '--partition': '-p',
      '--partitions': '-p',
      '--replication-factor': '-r',
      '--regex': '-r',
      '--yes': '-y',
    };
    for (const [name, command] of COMMANDS) {
      for (const { long = '', short: own } of command.options) {
        if (long in short) assert.equal(own, short[long], `${name} ${long}`);
      }
      if (name.endsWith(' list')) assert.deepEqual(command.aliases(), ['ls']);
      if (name.endsWith(' delete')) assert.deepEqual(command.aliases(), ['rm']);
      const noun = command.parent!.name();
      if (noun.endsWith('s')) assert.deepEqual(command.parent!.aliases(), [noun.slice(0, -1)]);
    }
  });
});

/** The cases run in order on one site. The last step of each shows that `state` would have seen a change. */
describe('a mutating command', () => {
  let site: Site;
  before(async () => {
    site = await Site.start();
  });
  after(() => site.close());

  for (const { line, asks, needsYes, prepare, settle } of CHANGES) {
    const title = asks === undefined ? 'does not ask' : 'asks at a terminal, but not in a script';
    it(`${line}: only shows its plan with --dry-run, and ${title}`, async () => {
      await prepare?.(site);
      await site.settle();
      const state = await site.state();
      const plan = await site.run(`${line.replace(' --execute', '')} --dry-run`);
      assert.equal(plan.code, 0, plan.stderr);
      assert.match(plan.stdout + plan.stderr, /^Would /m, 'the command has no plan');
      assert.match(plan.stderr, /Nothing was changed/);
      JSON.parse((await site.run(`${line.replace(' --execute', '')} --dry-run --json`)).stdout);
      if (asks !== undefined) {
        const declined = await site.run(line, { terminal: ['stdin', 'stderr'], input: 'n\n' });
        assert.match(stripVTControlCharacters(declined.stderr), asks);
        assert.match(declined.stderr, /\? \[y\/N] .*cancelled: nothing was changed/s);
        assert.equal(declined.code, 1);
      }
      if (needsYes) assert.match((await site.run(line)).stderr, /needs --yes/);
      assert.deepEqual(await site.state(), state);

      const done = await site.run(needsYes ? `${line} --yes` : line, {
        terminal: asks === undefined ? ['stdin', 'stderr'] : [],
      });
      assert.equal(done.code, 0, done.stderr);
      assert.doesNotMatch(done.stderr, /y\/N/);
      await settle?.(site);
      await site.waitForChange(state);
    });
  }
});
