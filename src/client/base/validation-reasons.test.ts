/** Ajv, Zod and Valibot are real. The errors of the other libraries are built with the fields that those libraries set. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { Ajv } from 'ajv';
import pino from 'pino';
import * as v from 'valibot';
import { z } from 'zod';
import { ClientLog } from './client-log.ts';
import { describeError } from './describe-error.ts';

const input = { email: 'ada', password: 'SECRET' };
const failure = (message: string, fields: object) => Object.assign(new Error(message), fields);

const validate = new Ajv({ allErrors: true, verbose: true }).compile({
  $async: true,
  type: 'object',
  required: ['id'],
  additionalProperties: false,
  properties: { password: { const: 'OTHER SECRET' }, email: { enum: ['SECRET'] } },
});
const ajv = await validate({ ...input, coupon: 'SECRET' }).catch((error) => error);
const AJV_REASONS =
  "must have required property 'id'; must NOT have additional properties (coupon); /password must be equal to constant; /email must be equal to one of the allowed values";

const tooShort = {
  target: input,
  value: 'SECRET',
  property: 'password',
  children: [],
  constraints: { minLength: 'password must be longer than or equal to 8 characters', matches: 'needs a digit' },
};
const nested = { target: { user: input }, value: input, property: 'user', children: [tooShort] };
const NESTED_REASONS =
  'user.password: password must be longer than or equal to 8 characters; user.password is invalid (matches)';
const DEFAULT_MESSAGES = [
  'email must be an email',
  'items.0.id must be a UUID',
  'user.each value in tags should not be empty',
  'property coupon should not exist',
  'nested property address must be either object or array',
  'day must be a valid ISO 8601 date string',
];
const nest = (response: object) => failure('Bad Request Exception', { status: 400, response });

const joi = (message: string) =>
  failure(message, {
    _original: 'SECRET',
    details: [{ message, path: ['user', 'password'], type: 'string.min', context: { value: 'SECRET', limit: 10 } }],
  });
const yup = (message: string, fields: object) =>
  failure(message, { name: 'ValidationError', value: 'SECRET', errors: [message], inner: [], ...fields });
const yupField = (message: string) => yup(message, { path: 'password', type: 'min', params: { value: 'SECRET' } });
const zod = z.object({ password: z.string().min(10) }).safeParse(input, { reportInput: false }).error;
const valibot = new v.ValiError(v.safeParse(v.object({ password: v.pipe(v.string(), v.minLength(10)) }), input).issues);

for (const [title, error, expected] of [
  ['an Ajv error', ajv, `validation failed: ${AJV_REASONS}`],
  ["Ajv's list as the cause", new Error('bad order', { cause: ajv.errors }), `bad order: ${AJV_REASONS}`],
  [
    "class-validator's list",
    [tooShort],
    'password must be longer than or equal to 8 characters; password is invalid (matches)',
  ],
  [
    'a class-validator message that quotes the value',
    [{ ...tooShort, constraints: { minLength: 'SECRET is too short' } }],
    'password is invalid (minLength)',
  ],
  [
    'class-validator messages that quote the expected values',
    nest({ message: ['key must be equal to SECRET', 'role must be one of the following values: a, SECRET'] }),
    'Bad Request Exception: key must be equal to (omitted); role must be one of the following values (omitted)',
  ],
  ['a class-validator error with children', nested, NESTED_REASONS],
  [
    'a NestJS exception',
    nest({ message: DEFAULT_MESSAGES, input }),
    `Bad Request Exception: ${DEFAULT_MESSAGES.join('; ')}`,
  ],
  [
    'a NestJS exception with custom messages that quote the value',
    nest({
      message: [
        'SECRET is not a card number',
        'SECRET must be a valid IBAN',
        'DE89370400440532SECRET must be a string',
        'card must be a string but got 4111 1111 1111 1112',
        'pin must not be 1234',
      ],
    }),
    'Bad Request Exception',
  ],
  [
    'a class-validator message that begins with the omitted value',
    [{ property: 'email', children: [], constraints: { isEmail: 'SECRET must be an email' } }],
    'email is invalid (isEmail)',
  ],
  [
    'a class-validator message that quotes an element of the value',
    [{ ...tooShort, value: ['SECRET'], constraints: { isIn: 'unknown code SECRET' } }],
    'password is invalid (isIn)',
  ],
  [
    "a NestJS exception with class-validator's list",
    nest({ message: [nested] }),
    `Bad Request Exception: ${NESTED_REASONS}`,
  ],
  [
    "a NestJS exception with Zod's issues",
    nest({ errors: zod.issues }),
    'Bad Request Exception: password is invalid (too_small)',
  ],
  ['a Joi error', joi('"user.password" is too short'), '"user.password" is too short'],
  ['a Joi error with a custom message', joi('too short'), 'too short: user.password is invalid (string.min)'],
  ['a Yup error', yupField('password is too short'), 'password is too short'],
  [
    'a Yup error with inner errors',
    yup('too short', { inner: [yupField('too short')] }),
    'too short: password is invalid (min)',
  ],
  ['a Zod error', zod, zod.message],
  ['a Valibot error', valibot, `${valibot.message}: password is invalid (min_length)`],
  [
    "an ORM's query parameters",
    failure('query failed', { parameters: ['SECRET'], details: ['SECRET'] }),
    'query failed',
  ],
  ['a Redis command', failure('WRONGPASS', { command: { name: 'auth', args: ['SECRET'] } }), 'WRONGPASS'],
  ['an input object', failure('bad input', { input, details: [input], issues: [input] }), 'bad input'],
  ["an HTTP client's response", failure('400', { status: 400, response: { data: { message: ['SECRET'] } } }), '400'],
]) {
  test(`${title} is described without a value, and logged without one`, () => {
    const texts = [0, 1].map((depth) => describeError(error, { depth }));
    assert.deepEqual(texts, [expected, expected]);
    new ClientLog({ warn: (_, copy) => texts.push(inspect(copy, { depth: null })) }).warn('failed', error);
    new ClientLog(pino({}, { write: (line) => texts.push(line) })).warn('failed', error);
    assert.equal(texts.length, 4);
    for (const text of texts) assert.doesNotMatch(text, /SECRET/);
  });
}

test('the reasons are limited in number and length, even if they form a cycle', () => {
  const cyclic = { property: 'a', children: [], constraints: { ['😀'.repeat(5000)]: 'long' } };
  cyclic.children.push(cyclic, cyclic);
  const many = nest({ message: Array.from({ length: 100_000 }, (_, index) => `field${index} should not exist`) });
  assert.match(
    describeError(many),
    /^Bad Request Exception: field0 should not exist; .*field19 should not exist; and more$/,
  );
  const text = describeError(new Error('invalid', { cause: [cyclic] }));
  assert.ok(text.startsWith('invalid: a is invalid (😀') && text.length <= 1000 && text.isWellFormed(), text);
});
