import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { projectRoot } from '../test/harness/system/paths.ts';
import { type Choice, chooseTests, nameOf, readHistory, roundsOf, secondsOfAll } from './slow-test-choice.ts';
import { SLOW_SUITES, slowTestRules } from './slow-tests.ts';
import { selectTests } from './test-selection.ts';

const rules = slowTestRules();
const names = selectTests({ include: SLOW_SUITES, root: projectRoot }).map(({ path }) => nameOf(path));
const EVERYTHING = Object.keys(rules.testsOfPaths).map((prefix) => `${prefix}file.ts`);
const choose = (changes: string[][], turn = 0) => chooseTests(names, { changes, turn }, rules);
const chosen = ({ always, changed, round, extra }: Choice) => [...always, ...changed, ...round, ...extra];

test('a change of one module gets its files, also after a commit that changes everything', () => {
  const short = { ...rules, secondsOf: () => 30 };
  const changes = [EVERYTHING, ['src/server/mirror/a.ts']];
  const files = chosen(chooseTests(names, { changes, turn: 0 }, short));
  assert.deepEqual(
    names.filter((name) => name.startsWith('mirrors/') && !files.includes(name)),
    [],
  );
});

test('the newest commit gets its files although many others have changed other modules', () => {
  const others = Object.keys(rules.testsOfPaths).map((prefix) => [`${prefix}file.ts`]);
  assert.ok(chosen(choose([['src/server/mirror/reverse/a.ts'], ...others])).includes('mirrors/cluster/way-back'));
});

test('a changed slow file selects itself, and quick tests and READMEs select nothing', () => {
  const [name] = choose([]).extra;
  const paths = [`test/${name}.test.ts`, 'src/server/mirror/a.test.ts', 'src/server/mirror/README.md'];
  assert.deepEqual(choose([paths]).changed, [name]);
});

test('many commits to one module leave time for a commit to another', () => {
  const changes = [...Array.from({ length: 5 }, () => ['src/server/queues/a.ts']), ['src/server/balancer/a.ts']];
  assert.match(chosen(choose(changes)).join(), /balancer|cordon/);
});

test('whatever changes, each choice fits the budget, and each file that is not too long gets its turn', () => {
  for (const changes of [[], [EVERYTHING]]) {
    const waiting = new Set(names);
    for (let turn = 0; turn < roundsOf(names, rules).length; turn++) {
      const files = chosen(choose(changes, 1000 + turn));
      assert.equal(new Set(files).size, files.length);
      assert.ok(secondsOfAll(files, rules) <= rules.budgetSeconds);
      for (const name of files) waiting.delete(name);
    }
    assert.deepEqual([...waiting], choose(changes).tooLong);
  }
});

test('each part of a pattern matches a file', () => {
  for (const { source } of [rules.always, ...Object.values(rules.testsOfPaths)])
    for (const word of source.replaceAll('\\w', '').match(/[\w-]+/g)!) assert.ok(names.join().includes(word), word);
});

test('a clone, a shallow clone and a copy without git each have a history', (context) => {
  const home = mkdtempSync(join(tmpdir(), 'sluice-history-'));
  context.after(() => rmSync(home, { recursive: true, force: true }));
  const [full, shallow] = [join(home, 'full'), join(home, 'shallow')];
  const settings = ['user.name=a', 'user.email=a@example.com', 'commit.gpgsign=false'].flatMap((each) => ['-c', each]);
  // In a hook of git, its variables would point to this repository.
  const env = { PATH: process.env['PATH'] };
  const git = (...args: string[]) => execFileSync('git', [...settings, ...args], { cwd: full, env, stdio: 'pipe' });
  mkdirSync(join(full, 'src'), { recursive: true });
  git('init');
  for (const name of ['a', 'b', 'c']) {
    writeFileSync(join(full, 'src', `${name}.ts`), name);
    git('add', '.');
    git('commit', '-m', name);
  }
  git('clone', '--depth=2', pathToFileURL(full).href, shallow);

  assert.deepEqual(readHistory(full), { changes: [['src/c.ts'], ['src/b.ts']], turn: 3 });
  const { changes, turn } = readHistory(shallow);
  assert.deepEqual(changes, [['src/c.ts']]);
  rmSync(join(full, '.git'), { recursive: true, force: true });
  assert.deepEqual(readHistory(full), { changes: [], turn });
  writeFileSync(join(full, 'src', 'a.ts'), 'changed');
  assert.notEqual(readHistory(full).turn, turn);
});
