/** For tests that walk the option table: a valid value of an option that differs from its default. */
import { assert } from '../../common/base/assert.ts';
import { type Option, parseValue } from './option.ts';

const HTTP_TEXTS = ['127.0.0.9', 'a-token-of-enough-letters', '/other', 'https://login.example.com', 'openid email'];
const TEXTS = [
  'other',
  '127.0.0.9:5',
  'a://:1',
  'A:PLAINTEXT',
  'PLAINTEXT://a:1',
  '1@a:1',
  '1:1',
  '*',
  '1',
  ...HTTP_TEXTS,
  's3://bucket',
];

export function otherValue(option: Option): string {
  const found = candidates(option).find((text) => text !== option.default && parseValue(option, text).ok);
  assert(found !== undefined, `an option takes another value than its default: ${option.doc}`);
  return found;
}

function candidates(option: Option): readonly string[] {
  switch (option.type) {
    case 'boolean':
      return ['true', 'false'];
    case 'double':
      return ['0.75', '0.25'];
    case 'short':
    case 'int':
    case 'long': {
      const standard = BigInt(option.default ?? 1_000_000);
      return [1n, -1n, -2n, 5n].map((step) => String(standard + step));
    }
    default:
      return [...(option.allowed ?? []), ...TEXTS];
  }
}
