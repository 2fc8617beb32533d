/** Nothing in the interface snapshot has been removed or restricted. README.md says how to record a deliberate break. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, test } from 'node:test';
import { describeInterface, type PublicInterface, SNAPSHOT_FILE } from './capture-interface.ts';

const released: PublicInterface = JSON.parse(readFileSync(SNAPSHOT_FILE, 'utf8'));
let current: PublicInterface;

before(async () => {
  current = await describeInterface();
});

function missing(expected: readonly string[], actual: readonly string[]): string[] {
  return expected.filter((each) => !actual.includes(each));
}

/** `-p, --partition <number>` has two names and requires a value. */
function parseFlags(flags: string): { names: string[]; value: string } {
  const value = flags.includes('<') ? 'required' : flags.includes('[') ? 'optional' : 'none';
  return { names: flags.match(/(?<![\w-])-{1,2}[\w-]+/g) ?? [], value };
}

test('every command still exists with its aliases, arguments and options', () => {
  assert.ok(Object.keys(released.commands).length > 40);
  for (const [path, command] of Object.entries(released.commands)) {
    const now = current.commands[path];
    assert.ok(now !== undefined, `sluice ${path} is gone`);
    assert.deepEqual(missing(command.aliases, now.aliases), [], `aliases of sluice ${path}`);
    const required = now.arguments.filter((each) => !each.includes('?'));
    assert.ok(
      required.length <= command.arguments.filter((each) => !each.includes('?')).length,
      `arguments of ${path}`,
    );
    const options = now.options.map(parseFlags);
    for (const { names, value } of command.options.map(parseFlags)) {
      for (const name of names) {
        const same = options.find((each) => each.names.includes(name));
        assert.ok(same !== undefined, `sluice ${path} ${name} is gone`);
        assert.ok(same.value === value || same.value === 'optional', `sluice ${path} ${name} takes another value`);
      }
    }
  }
});

test('every option still accepts its values', () => {
  for (const [path, options] of Object.entries(released.choices)) {
    for (const [name, values] of Object.entries(options)) {
      const now = current.choices[path]?.[name];
      // An option without choices accepts any value.
      if (now !== undefined) assert.deepEqual(missing(values, now), [], `sluice ${path} ${name}`);
    }
  }
});

/** Checks that every released field still exists and has the same type. */
function checkShape(now: unknown, then: unknown, path: string): void {
  if (typeof then === 'string') {
    const kinds = [then, then.replace('?', ''), ...(then === 'any' ? [now] : [])];
    assert.ok(kinds.includes(now as string), `${path} was ${then} and is ${JSON.stringify(now)}`);
    return;
  }
  assert.ok(typeof now === 'object' && now !== null, `${path} was an object or a list`);
  for (const [name, shape] of Object.entries(then as object)) {
    const fields = now as Readonly<Record<string, unknown>>;
    const found = fields[name] ?? fields[name.replace(/\?$/, '')];
    assert.ok(found !== undefined, `${path}.${name} is gone`);
    checkShape(found, shape, `${path}.${name}`);
  }
}

test('every field of the JSON output still exists with its type', () => {
  for (const [command, { kind, shape }] of Object.entries(released.jsonOutput)) {
    const now = current.jsonOutput[command];
    assert.ok(now !== undefined, `${command} --json is gone`);
    assert.equal(now.kind, kind, command);
    checkShape(now.shape, shape, command);
  }
});

test('every option of brokers and topics still exists', () => {
  assert.deepEqual(missing(released.brokerOptions, current.brokerOptions), []);
  assert.deepEqual(missing(released.topicOptions, current.topicOptions), []);
});

test('every version of every API is still supported', () => {
  for (const [key, [from, to]] of Object.entries(released.apis)) {
    const now = current.apis[key];
    assert.ok(now !== undefined && now[0] <= from && now[1] >= to, `API ${key}: ${from}-${to}, now ${now}`);
  }
});

test('every export still exists', () => {
  for (const [entry, names] of Object.entries(released.exports)) {
    assert.deepEqual(missing(names, current.exports[entry] ?? []), [], entry);
  }
});
