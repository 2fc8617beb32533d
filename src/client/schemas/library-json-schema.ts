/**
 * Converts a validation library's schema to JSON Schema. Brokers and consumers in other languages validate records
 * against the result, so it must allow everything that the library accepts. The libraries' own converters are too
 * strict: they drop regular expression flags, and they apply checks to the input that really run after `trim` or a
 * coercion.
 */
import { messageOf } from '../../common/base/errors.ts';
import { loadPackage } from '../../common/base/process/load-package.ts';
import { invalidOption } from '../base/errors.ts';
import type { StandardSchema } from '../base/standard-schema.ts';

type Keywords = Record<string, unknown>;

const TARGET = 'draft-2020-12';
const ANNOTATIONS = ['$schema', '$id', 'id', 'title', 'description', 'default', 'examples', 'deprecated', 'readOnly'];

/** Throws INVALID_OPTION. */
export function jsonSchemaOf(schema: StandardSchema): object {
  const { vendor } = schema['~standard'];
  try {
    const options = vendor === 'zod' ? ZOD_OPTIONS : vendor === 'valibot' ? VALIBOT_OPTIONS : undefined;
    return JSON.parse(JSON.stringify(convert(schema, options), rejectMissingTypes));
  } catch (error) {
    throw invalidOption(
      `the ${vendor} schema cannot be converted to JSON Schema: ${messageOf(error).split('\n')[0]}`,
      'Use only JSON-compatible types, with zod 4.2 or later or with Valibot and @valibot/to-json-schema. Otherwise, pass a JSON Schema or use json(schema).',
    );
  }
}

/**
 * The unmodified output of the library's converter, which a subject may already contain. Undefined if conversion fails.
 */
export function unadjustedJsonSchemaOf(schema: StandardSchema): object | undefined {
  try {
    return convert(
      schema,
      schema['~standard'].vendor === 'valibot'
        ? { overrideAction: ({ jsonSchema }: ValibotStep) => jsonSchema }
        : undefined,
    );
  } catch {
    return undefined;
  }
}

function convert(schema: StandardSchema, libraryOptions: object | undefined): object {
  const { vendor, jsonSchema } = schema['~standard'] as {
    readonly vendor: string;
    readonly jsonSchema?: { input(options: object): object };
  };
  if (jsonSchema !== undefined) return { ...jsonSchema.input({ target: TARGET, libraryOptions }) };
  if (vendor !== 'valibot') throw new Error('it does not implement Standard JSON Schema');
  const converter = loadPackage('@valibot/to-json-schema') as { toJsonSchema(schema: object, options: object): object };
  return converter.toJsonSchema(schema, { target: TARGET, typeMode: 'input', ...libraryOptions });
}

function keepOnly(keywords: Keywords, names: readonly string[]): void {
  for (const name of Object.keys(keywords)) if (!names.includes(name)) delete keywords[name];
}

/**
 * Drops a fractional `multipleOf`: libraries divide doubles, with or without a tolerance, but JSON Schema divides
 * decimals.
 */
function dropFractionalStep(keywords: Keywords): void {
  if (!Number.isInteger(keywords.multipleOf)) delete keywords.multipleOf;
}

function makeOptional(keywords: Keywords, isOptional: (name: string) => boolean): void {
  if (Array.isArray(keywords.required)) keywords.required = keywords.required.filter((name) => !isOptional(name));
}

// zod

interface ZodPart {
  readonly _zod: {
    readonly optin?: string;
    readonly def: {
      readonly type?: string;
      readonly check?: string;
      readonly coerce?: boolean;
      readonly pattern?: RegExp;
      readonly checks?: readonly ZodPart[];
      readonly in?: ZodPart;
      readonly shape?: Readonly<Record<string, ZodPart>>;
      readonly discriminator?: string;
    };
  };
}

const NOT_IN_JSON = ['date', 'bigint', 'map', 'set', 'symbol', 'nan', 'function', 'file'];
/** Marks a type that JSON lacks. This is an error only if no enclosing `preprocess` or `catch` removes the mark. */
const MISSING_TYPE = '~missingType';
const ZOD_OPTIONS = { unrepresentable: 'any', override: adjustZod };

function adjustZod({ zodSchema, jsonSchema }: { readonly zodSchema: ZodPart; readonly jsonSchema: Keywords }): void {
  const { type = '', coerce, checks = [], shape, discriminator, in: first } = zodSchema._zod.def;
  if (coerce || type === 'catch' || first?._zod.def.type === 'transform') {
    keepOnly(jsonSchema, ANNOTATIONS);
    return;
  }
  if (NOT_IN_JSON.includes(type)) jsonSchema[MISSING_TYPE] = type;
  const steps = [zodSchema, ...checks].map((each) => each._zod.def);
  const changedAt = steps.findIndex(({ check }) => check === 'overwrite');
  const isCheckedLater =
    changedAt >= 0 && steps.slice(changedAt).some(({ check }) => check !== 'overwrite' && check !== 'custom');
  if (isCheckedLater) {
    keepOnly(jsonSchema, [...ANNOTATIONS, MISSING_TYPE, 'type', 'items']);
    if (jsonSchema.type === 'integer') jsonSchema.type = 'number';
  }
  if (type === 'string' && steps.some(({ pattern }) => /[imsv]/.test(pattern?.flags ?? ''))) {
    delete jsonSchema.pattern;
    delete jsonSchema.allOf;
  }
  dropFractionalStep(jsonSchema);
  if (shape !== undefined) makeOptional(jsonSchema, (name) => shape[name]?._zod.optin !== undefined);
  // The alternatives of `z.xor` may differ only in ways that JSON Schema cannot express.
  if (type === 'union' && discriminator === undefined && jsonSchema.oneOf !== undefined) {
    jsonSchema.anyOf = jsonSchema.oneOf;
    delete jsonSchema.oneOf;
  }
}

function rejectMissingTypes(name: string, value: unknown): unknown {
  if (name === MISSING_TYPE)
    throw new Error(`JSON has no ${value} type; use z.coerce, or a string with a transformation`);
  return value;
}

// Valibot

interface ValibotPart {
  readonly kind: string;
  readonly type: string;
  readonly entries?: Readonly<Record<string, ValibotPart>>;
  readonly item?: ValibotPart;
}

/**
 * The converter passes one object through all actions of a pipe. This property holds its keywords before the current
 * action.
 */
const PIPE = Symbol('pipe');
type PipeKeywords = Keywords & { readonly [PIPE]?: { readonly before: Keywords; readonly isChanged: boolean } };

interface ValibotStep {
  readonly jsonSchema: PipeKeywords;
  readonly errors: readonly string[] | undefined;
}

const VALIBOT_OPTIONS = { overrideSchema: adjustValibotSchema, overrideAction: adjustValibotAction };

function adjustValibotSchema(step: ValibotStep & { readonly valibotSchema: ValibotPart }): PipeKeywords | undefined {
  const { valibotSchema, jsonSchema, errors } = step;
  if ('fallback' in valibotSchema) return inPipe({}, true);
  if (errors !== undefined) return undefined;
  // The converter does not pass a schema with a pipe to this hook, so its parent checks for the fallback.
  const { entries = {}, item } = valibotSchema;
  for (const [name, entry] of Object.entries(entries)) {
    if (!('fallback' in entry)) continue;
    (jsonSchema.properties as Keywords)[name] = {};
    makeOptional(jsonSchema, (each) => each === name);
  }
  if (item !== undefined && 'fallback' in item) jsonSchema.items = {};
  return inPipe(jsonSchema, jsonSchema[PIPE]?.isChanged ?? false);
}

/** Omits actions that JSON Schema cannot express. Valibot itself still runs them. */
function adjustValibotAction(step: ValibotStep & { readonly valibotAction: ValibotPart }): PipeKeywords {
  const { valibotAction, jsonSchema, errors } = step;
  const { kind, type } = valibotAction;
  const { before = {}, isChanged = false } = jsonSchema[PIPE] ?? {};
  if (kind === 'transformation') return inPipe(before, isChanged || !['brand', 'flavor', 'readonly'].includes(type));
  if (errors !== undefined || (isChanged && kind === 'validation')) return inPipe(before, isChanged);
  dropFractionalStep(jsonSchema);
  // Valibot counts an emoji as two characters, and JSON Schema as one.
  if (jsonSchema.minLength !== before.minLength)
    jsonSchema.minLength = Math.max(Math.ceil(Number(jsonSchema.minLength) / 2), Number(before.minLength ?? 0));
  return inPipe(jsonSchema, isChanged);
}

function inPipe(keywords: Keywords, isChanged: boolean): PipeKeywords {
  return { ...keywords, [PIPE]: { before: { ...keywords }, isChanged } };
}
