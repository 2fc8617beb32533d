/** Parses and validates request bodies. Unknown fields are ignored, because newer clients send additional ones. */
import type { IncomingMessage } from 'node:http';
import { TextDecoder } from 'node:util';
import { isObject } from '../../../common/base/collections/values.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { DEFAULT_SCHEMA_LIMITS } from '../../../common/schemas/limits.ts';
import { Operation } from '../../../common/security/operations.ts';
import { badRequest, invalidSchema, RegistryCode, RegistryError } from '../errors.ts';
import { LATEST_VERSION, referencedSubject } from '../operations/references.ts';
import { LEVELS, MODES } from '../operations/settings.ts';
import { MAX_SCHEMA_ID, type OtherFields, type SchemaContent, type SchemaReference } from '../store/registry-state.ts';
import { type Call, checkPermission } from './route.ts';

export const SCHEMA_TYPES = ['JSON', 'PROTOBUF', 'AVRO'];

const CONTENT_TYPES = /^application\/(vnd\.schemaregistry(\.v1)?\+json|json|octet-stream)\s*(;|$)/i;
const MAX_NAME_LENGTH = 1024;
const MAX_CONTRACT_LENGTH = 256 * 1024;
const MAX_CONTRACT_DEPTH = 10;
const { maxSchemaBytes, maxReferences } = DEFAULT_SCHEMA_LIMITS;

/**
 * CSRF protection: a cross-site page can send a form, plain text or an untyped body. Other types need a CORS preflight.
 */
export function checkContentType({ headers }: IncomingMessage): void {
  const type = headers['content-type'];
  if (type === undefined ? headers.origin === undefined : CONTENT_TYPES.test(type)) return;
  const message = 'HTTP 415 Unsupported Media Type. Send Content-Type: application/vnd.schemaregistry.v1+json.';
  throw new RegistryError(RegistryCode.wrongContentType, message);
}

export function parseBody(bytes: Buffer): OtherFields {
  let body: unknown;
  try {
    // TextDecoder strips a byte order mark.
    body = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes) || '{}');
  } catch {
    throw badRequest('The body is not valid JSON in UTF-8.');
  }
  if (!isObject(body)) throw badRequest('The body must be a JSON object.');
  return body;
}

/** Also checks that the client may read the references. The text can be empty only if there are metadata or rules. */
export function contentOf({ body, access, subject }: Pick<Call, 'body' | 'access' | 'subject'>): SchemaContent {
  const schema = body.schema ?? '';
  const schemaType = body.schemaType || 'AVRO';
  const parts = ['metadata', 'ruleSet'].filter((name) => (body[name] ?? null) !== null);
  if (typeof schema !== 'string') throw invalidSchema('The field "schema" must be a string that contains the schema.');
  if (schema === '' && parts.length === 0) throw invalidSchema('Empty schema. Send its text in the field "schema".');
  if (Buffer.byteLength(schema) > maxSchemaBytes) {
    throw new RegistryError(RegistryCode.schemaTooLarge, `Schema is too large. The limit is ${maxSchemaBytes} bytes.`);
  }
  if (typeof schemaType !== 'string' || !SCHEMA_TYPES.includes(schemaType)) {
    throw invalidSchema(`The field "schemaType" must be one of ${SCHEMA_TYPES.join(', ')}.`);
  }
  for (const name of parts)
    if (!isContractPart(body[name])) throw invalidSchema(`The field "${name}" must be ${CONTRACT.expected}.`);
  const references = referencesOf(body.references ?? []);
  for (const reference of references) checkPermission(access, Operation.read, referencedSubject(subject, reference));
  const otherFields = parts.length === 0 ? undefined : Object.fromEntries(parts.map((name) => [name, body[name]]));
  return { schemaType, schema, references, otherFields };
}

/** Clients send 0 or -1 for none. */
export function givenNumber({ body }: Pick<Call, 'body'>, name: 'id' | 'version'): number | undefined {
  const value = integerOf(body[name] ?? 0);
  if (value === undefined) throw invalidSchema(`The field "${name}" must be a whole number up to ${MAX_SCHEMA_ID}.`);
  return value > 0 ? value : undefined;
}

function referencesOf(list: unknown): SchemaReference[] {
  if (!Array.isArray(list) || list.length > maxReferences) {
    throw invalidSchema(`The field "references" must be a list of at most ${maxReferences} references.`);
  }
  const byName = new Map<string, SchemaReference>();
  for (const item of list) {
    const { name, subject, version: given } = isObject(item) ? item : ({} as OtherFields);
    const version = integerOf(given) ?? 0;
    if (!isName(name) || !isName(subject) || (version < 1 && version !== LATEST_VERSION)) {
      throw invalidSchema('Each reference must have a name, a subject and a version (-1 for the latest).');
    }
    const twin = byName.get(name);
    if (twin !== undefined && (twin.subject !== subject || twin.version !== version)) {
      throw invalidSchema(`Two references have the name "${clipText(name)}".`);
    }
    byName.set(name, { name, subject, version });
  }
  return [...byName.values()];
}

function integerOf(value: unknown): number | undefined {
  const number = typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value;
  return typeof number === 'number' && Number.isInteger(number) && number <= MAX_SCHEMA_ID ? number : undefined;
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.length <= MAX_NAME_LENGTH;
}

function isContractPart(value: unknown): boolean {
  const isShallow = (each: unknown, depth: number): boolean =>
    typeof each !== 'object' || (depth > 0 && Object.values(each ?? {}).every((item) => isShallow(item, depth - 1)));
  return isObject(value) && isShallow(value, MAX_CONTRACT_DEPTH) && JSON.stringify(value).length <= MAX_CONTRACT_LENGTH;
}

interface FieldType {
  readonly expected: string;
  /** Returns the value to store, or undefined if it is invalid. */
  readonly read: (value: unknown) => unknown;
}

const BOOLEAN: FieldType = {
  expected: 'true or false',
  read: (value) => [true, false].find((each) => value === each || value === String(each)),
};
const NAME: FieldType = {
  expected: `a string of at most ${MAX_NAME_LENGTH} characters`,
  read: (value) => (value === '' ? null : isName(value) ? value : undefined),
};
const CONTRACT: FieldType = {
  expected: `an object with at most ${MAX_CONTRACT_DEPTH} levels and ${MAX_CONTRACT_LENGTH} characters`,
  read: (value) => (isContractPart(value) ? value : undefined),
};
const CONFIG_FIELDS: Readonly<Record<string, FieldType>> = {
  compatibilityPolicy: { expected: 'STRICT or LENIENT', read: (value) => choiceOf(value, ['STRICT', 'LENIENT']) },
  compatibilityGroup: NAME,
  normalize: BOOLEAN,
  alias: NAME,
  defaultMetadata: CONTRACT,
  overrideMetadata: CONTRACT,
  defaultRuleSet: CONTRACT,
  overrideRuleSet: CONTRACT,
};

/** Returns the fields in their stored form. Null removes a field. */
export function configUpdateOf({ body }: Pick<Call, 'body'>): OtherFields {
  const update: Record<string, unknown> = {};
  // A client may send back the output of GET, which uses `compatibilityLevel`.
  const level = body.compatibility ?? body.compatibilityLevel ?? body.compatibility;
  if (level !== undefined) {
    update.compatibilityLevel = level === null ? null : choiceOf(level, LEVELS);
    if (update.compatibilityLevel === undefined) {
      throw invalidConfig(`Invalid compatibility level. Valid values are ${LEVELS.join(', ').toLowerCase()}`);
    }
  }
  for (const [name, { expected, read }] of Object.entries(CONFIG_FIELDS)) {
    if (body[name] === undefined) continue;
    update[name] = body[name] === null ? null : read(body[name]);
    if (update[name] === undefined) throw invalidConfig(`Invalid ${name}. It must be ${expected}.`);
  }
  if (Object.keys(update).length > 0) return update;
  throw invalidConfig(
    `The request sets no config. Valid fields are compatibility, ${Object.keys(CONFIG_FIELDS).join(', ')}.`,
  );
}

export function modeOf({ body }: Pick<Call, 'body'>): string {
  const mode = choiceOf(body.mode, MODES);
  if (mode !== undefined) return mode;
  throw new RegistryError(RegistryCode.invalidMode, `Invalid mode. Valid values are ${MODES.join(', ')}.`);
}

function choiceOf(value: unknown, choices: readonly string[]): string | undefined {
  return typeof value === 'string' ? choices.find((each) => each === value.toUpperCase()) : undefined;
}

function invalidConfig(message: string): RegistryError {
  return new RegistryError(RegistryCode.invalidConfig, message);
}
