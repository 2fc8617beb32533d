/** Validates the body of a SluiceMirrors request. Errors mention field names but never values, which may be secrets. */

import type { MirrorCalls } from '../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { MAX_MIRROR_BODY_BYTES } from '../../../common/protocol/apis/sluice-mirrors.ts';
import { isMirrorConfig, MIRROR_NAME, parseStored } from '../../config/mirrors.ts';

export type Call = {
  [Action in keyof MirrorCalls]: { action: Action; body: MirrorCalls[Action][0] };
}[keyof MirrorCalls];

/**
 * One stored config value must hold the topics and groups, the exclude list, a cutover's topics and groups, the configs and a
 * rejection reason.
 */
const MAX_FIELD_BYTES = 7000;

type Rule = readonly [isValid: (value: unknown) => boolean, wanted: string];

const isText = (value: unknown): value is string => typeof value === 'string';
const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isPositive = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) > 0;
const fits = (value: unknown): boolean => Buffer.byteLength(JSON.stringify(value)) <= MAX_FIELD_BYTES;
const matching = (pattern: RegExp, wanted: string): Rule => [(value) => isText(value) && pattern.test(value), wanted];
const FLAG: Rule = [(value) => typeof value === 'boolean', 'true or false'];
const COUNT: Rule = [isPositive, 'a positive integer'];
const PATTERNS: Rule = [
  (value) => Array.isArray(value) && value.every((each) => isText(each) && /^[\w.*-]+$/.test(each)) && fits(value),
  `topic names or patterns (* is a wildcard) without commas, at most ${MAX_FIELD_BYTES} bytes in total`,
];

const NAMES: Rule = [
  (value) => Array.isArray(value) && value.every((each) => isText(each) && each !== '') && fits(value),
  `non-empty names, at most ${MAX_FIELD_BYTES} bytes in total`,
];
const CONFIGS: Rule = [
  (value) =>
    isObject(value) &&
    Object.entries(value).every(([name, text]) => isText(text) && !isMirrorConfig(name)) &&
    fits(value),
  `topic configs with string values, at most ${MAX_FIELD_BYTES} bytes in total`,
];

const RULES: Readonly<Record<string, Rule>> = {
  name: matching(MIRROR_NAME, 'up to 64 letters, digits, _ and -, and begin with a letter or digit'),
  id: matching(/^[\w-]{1,64}$/, 'up to 64 letters, digits, _ and -'),
  from: matching(/^[\w.:,%/[\] -]{1,1000}$/, 'HOST:PORT or a comma-separated list of HOST:PORT addresses'),
  login: [(value) => isObject(value) && Object.values(value).every(isObject), 'an object with tls, sasl or registry'],
  topics: PATTERNS,
  exclude: PATTERNS,
  groups: NAMES,
  configs: CONFIGS,
  addTopics: PATTERNS,
  addGroups: NAMES,
  migratedGroups: NAMES,
  setConfigs: CONFIGS,
  resetConfigs: NAMES,
  replicationFactor: COUNT,
  maxBytesPerSecond: [(value) => value === null || isPositive(value), COUNT[1]],
  timeoutMs: COUNT,
  cursor: [(value) => value === null || isText(value), 'a string'],
  acls: FLAG,
  schemas: FLAG,
  reverse: FLAG,
  replaceSchemas: FLAG,
  forgetsEmptyGroups: FLAG,
  dryRun: FLAG,
  full: FLAG,
};

const REQUIRED: Readonly<Record<keyof MirrorCalls, readonly string[]>> = {
  plan: ['name', 'from'],
  create: ['name', 'from', 'id'],
  list: [],
  describe: ['name'],
  alter: ['name'],
  pause: ['name'],
  resume: ['name'],
  verify: ['name', 'cursor'],
  promote: ['name', 'id'],
  failover: ['name', 'id'],
  delete: ['name'],
};

export function readCall(action: string, bytes: Buffer): Call {
  if (!Object.hasOwn(REQUIRED, action))
    throw new SluiceError('INVALID_REQUEST', 'this broker does not support the requested mirror action');
  if (bytes.length > MAX_MIRROR_BODY_BYTES)
    throw new SluiceError('INVALID_REQUEST', `the request body exceeds ${MAX_MIRROR_BODY_BYTES} bytes`);
  const body = parseStored<Record<string, unknown>>(bytes.toString()) ?? {};
  for (const [field, [isValid, wanted]] of Object.entries(RULES)) {
    if (body[field] === undefined && !REQUIRED[action as keyof MirrorCalls].includes(field)) continue;
    if (!isValid(body[field])) throw new SluiceError('INVALID_REQUEST', `${field} must be ${wanted}`);
  }
  checkSizes(body);
  checkSizes({ topics: body['topics'], groups: body['migratedGroups'] });
  return { action, body } as unknown as Call;
}

export function checkSizes({
  topics,
  groups,
  configs,
}: {
  topics?: unknown;
  groups?: unknown;
  configs?: unknown;
}): void {
  if (!fits([topics ?? [], groups ?? []].flat()))
    throw new SluiceError(
      'INVALID_REQUEST',
      `a mirror's topic and group names must not exceed ${MAX_FIELD_BYTES} bytes in total`,
    );
  if (!fits(configs ?? {})) throw new SluiceError('INVALID_REQUEST', `configs must be ${CONFIGS[1]}`);
}
