/**
 * Uses ajv as the oracle for generated values. Payload validation must agree with it, and a compatible reader must
 * accept every value that the writer accepts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ajv } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { atDepth, fc } from '../../base/random-tests.test-support.ts';
import { jsonSchemaFormat } from './json-schema.ts';
import { PlainCheck } from './plain-check.ts';

type Schema = Record<string, unknown> | boolean;

const name = fc.constantFrom('a', 'b', 'ab');
const names = fc.uniqueArray(name, { minLength: 1, maxLength: 2 });
const count = fc.nat(2);
const number = fc.constantFrom(-1, 0, 0.5, 1, 2, 3, 4);
const scalar = fc.oneof(number, fc.constantFrom(null, true, false, '', 'a', 'b', 'ab', '😀'));
const pattern = fc.constantFrom('^a', 'b$', '^b', '^.$', '^(?!b)(?=.b)');
const type = fc.constantFrom('null', 'boolean', 'integer', 'number', 'string', 'array', 'object');
const byName = <T>(value: fc.Arbitrary<T>, key: fc.Arbitrary<string> = name) =>
  fc.dictionary(key, value, { maxKeys: 2, noNullPrototype: true });

function values(depth: number): fc.Arbitrary<unknown> {
  if (depth === 0) return scalar;
  const inner = values(depth - 1);
  return fc.oneof(scalar, fc.array(inner, { maxLength: 3 }), byName(inner, fc.constantFrom('a', 'b', 'ab', 'c')));
}

function schemas(depth: number, isLatest: boolean, hasOracle: boolean): fc.Arbitrary<Schema> {
  const keywords: Record<string, fc.Arbitrary<unknown>> = {
    enum: fc.uniqueArray(scalar, { minLength: 1, maxLength: 3 }),
    const: values(1),
    multipleOf: fc.constantFrom(0.5, 1, 2, 4),
    minimum: number,
    maximum: number,
    exclusiveMinimum: number,
    exclusiveMaximum: number,
    minLength: count,
    maxLength: count,
    pattern,
    minItems: count,
    maxItems: count,
    uniqueItems: fc.boolean(),
    minProperties: count,
    maxProperties: count,
    required: names,
  };
  const entries = (all: typeof keywords) =>
    Object.entries(all).map(([key, value]) => fc.tuple(fc.constant(key), value));
  const choices = [
    ...entries(keywords),
    ...Array(5).fill(fc.tuple(fc.constant('type'), fc.uniqueArray(type, { minLength: 1, maxLength: 3 }))),
  ];
  if (depth > 0) {
    const inner = schemas(depth - 1, isLatest, hasOracle);
    const part = fc.oneof({ weight: 6, arbitrary: inner }, fc.constant({ $ref: '#' }));
    const list = fc.array(inner, { minLength: 1, maxLength: 3 });
    const nested = entries({
      allOf: list,
      anyOf: list,
      oneOf: list,
      not: inner,
      propertyNames: inner,
      ...Object.fromEntries(['if', 'then', 'else'].map((keyword) => [keyword, inner])),
      properties: byName(part),
      patternProperties: byName(part, pattern),
      additionalProperties: part,
      ...(isLatest
        ? { prefixItems: list, items: part, dependentRequired: byName(names), dependentSchemas: byName(inner) }
        : { items: fc.oneof(part, list), additionalItems: part, dependencies: byName(fc.oneof(names, inner)) }),
    });
    choices.push(...nested, ...nested);
    if (!hasOracle) {
      const rest = fc.oneof(fc.constant(false), part);
      const more = entries({
        unevaluatedProperties: rest,
        unevaluatedItems: rest,
        contains: part,
        minContains: count,
        maxContains: count,
      });
      choices.push(...more, ...more, ...more);
    }
  }
  const object = fc
    .array(fc.oneof(...choices), { maxLength: 3 })
    .map((list) => Object.fromEntries(list as [string, unknown][]));
  return fc.oneof({ weight: 8, arbitrary: object }, fc.boolean());
}

/** Replaces one keyword at some depth by that of another schema, or removes it, so that many pairs are compatible. */
function changed(schema: unknown, other: Schema, picks: number[]): unknown {
  if (typeof schema !== 'object' || schema === null) return other;
  const keys = Object.keys(schema);
  const key = keys[picks[0]! % keys.length];
  const { [key!]: value, ...rest } = schema as Record<string, unknown>;
  if (picks.length > 1 && /^(not|if|then|else|additional)/.test(key ?? '')) {
    return { ...rest, [key!]: changed(value, other, picks.slice(1)) };
  }
  if (picks.length > 1 && /Of$|^properties|^patternP|^prefix/.test(key ?? '') && typeof value === 'object') {
    const copy = structuredClone(value) as Record<string, unknown>;
    const inner = Object.keys(copy)[picks[1]! % Object.keys(copy).length] ?? 'a';
    copy[inner] = changed(copy[inner], other, picks.slice(1));
    return { ...rest, [key!]: copy };
  }
  return picks[0]! % 2 === 0 || typeof other === 'boolean' || '$ref' in schema ? rest : { ...schema, ...other };
}

for (const [draft, Oracle] of [
  ['draft-07', Ajv],
  ['draft/2020-12', Ajv2020],
  // ajv deviates from the specification for `unevaluated…` and `contains`, so our validator is the oracle there.
  ['draft/2020-12', undefined],
] as const) {
  test(`results for generated ${draft} schemas agree with ${Oracle ? 'ajv' : 'payload validation'}`, async () => {
    const [isLatest, hasOracle] = [Oracle !== Ajv, Oracle !== undefined];
    const samples = (await fc.sample(values(2), 250)).map((value) => ({
      value,
      payload: Buffer.from(JSON.stringify(value)),
    }));
    const judge = (schema: unknown) => {
      const $schema = `https://json-schema.org/${draft}/schema`;
      const parsed = jsonSchemaFormat.parse({
        text: JSON.stringify(typeof schema === 'object' ? { $schema, ...schema } : schema),
      });
      const ajv = Oracle && new Oracle({ strict: false, meta: false, validateSchema: false });
      // The code that tracks evaluated properties throws for some schemas.
      if (ajv) ajv.opts.unevaluated = false;
      const validate = ajv?.compile(schema as Schema);
      const codec = parsed.codec();
      const plain = new PlainCheck(parsed.graph.root, 100_000, false);
      for (const { value, payload } of samples.slice(0, 60)) {
        assert.equal(plain.accepts(value), codec.check(payload) === undefined, `the fast path, for ${payload}`);
      }
      const accepted = samples.map(({ value, payload }) => {
        if (validate === undefined) return codec.check(payload) === undefined;
        const isValid = validate(value);
        if (isValid !== (codec.check(payload) === undefined)) assert.fail(`ajv says ${isValid} for ${payload}`);
        return isValid;
      });
      return { parsed, accepted };
    };
    let compatible = 0;
    const picks = fc.array(fc.nat(11), { minLength: 1, maxLength: 3 });
    const property = fc.property(
      schemas(2, isLatest, hasOracle),
      schemas(1, isLatest, hasOracle),
      picks,
      (schema, other, where) => {
        const pair = [judge(schema), judge(changed(schema, other, where))];
        for (const [reader, writer] of [pair, pair.toReversed()]) {
          if (jsonSchemaFormat.compare(reader!.parsed, writer!.parsed).length > 0) continue;
          compatible++;
          const lost = samples.find((_, index) => writer!.accepted[index] && !reader!.accepted[index]);
          if (lost)
            assert.fail(
              `${reader!.parsed.canonicalText()} refuses ${lost.payload} of ${writer!.parsed.canonicalText()}`,
            );
        }
      },
    );
    const numRuns = atDepth({ quick: 100, thorough: 4000 });
    await fc.assert(property, { numRuns });
    assert.ok(compatible > numRuns / 2 && compatible < 1.8 * numRuns, `${compatible} of ${2 * numRuns} are compatible`);
  });
}
