/** The schemas of zod, Valibot and other libraries that implement Standard Schema (https://standardschema.dev). */
import { messageOf } from '../../common/base/errors.ts';
import { loadPackage } from '../../common/base/process/load-package.ts';
import { invalidOption } from '../errors.ts';

const TARGET = 'draft-2020-12';
/** JSON Schema cannot express these. Valibot itself still runs them. */
const VALIBOT_CHECKS = [
  'check',
  'check_items',
  'every_item',
  'some_item',
  'partial_check',
  'raw_check',
  'brand',
  'readonly',
  'trim',
  'trim_start',
  'trim_end',
  'to_lower_case',
  'to_upper_case',
  'normalize',
];

export interface StandardSchema {
  readonly '~standard': {
    readonly vendor: string;
    readonly validate: (value: unknown) => Result | Promise<Result>;
    readonly jsonSchema?: { readonly input: (options: { readonly target: typeof TARGET }) => object };
  };
}

interface Result {
  readonly value?: unknown;
  readonly issues?: readonly Issue[] | undefined;
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The result of `z.toJSONSchema()` has `~standard` too, but it is a JSON Schema already. */
export function isStandardSchema(schema: unknown): schema is StandardSchema {
  const fields = Object(schema);
  return typeof fields['~standard']?.validate === 'function' && fields.$schema === undefined;
}

/** Records hold the input of a schema, so that its transformations run once, in the consumer. Throws INVALID_OPTION. */
export function jsonSchemaOf(schema: StandardSchema): object {
  const { vendor, jsonSchema } = schema['~standard'];
  try {
    if (jsonSchema !== undefined) return { ...jsonSchema.input({ target: TARGET }) };
    if (vendor !== 'valibot') throw new Error('it does not implement Standard JSON Schema');
    const converter = loadPackage('@valibot/to-json-schema') as {
      toJsonSchema(schema: object, options: object): object;
    };
    return converter.toJsonSchema(schema, { target: TARGET, typeMode: 'input', ignoreActions: VALIBOT_CHECKS });
  } catch (error) {
    throw invalidOption(
      `the schema of ${vendor} cannot be written as JSON Schema: ${messageOf(error).split('\n')[0]}`,
      'Use only types that JSON has, with zod 4.2 or later, or with Valibot and @valibot/to-json-schema. Otherwise pass a JSON Schema.',
    );
  }
}

/** Returns the output of the schema, or throws an error that names the field. */
export function parseWith(schema: StandardSchema, value: unknown): unknown {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise) {
    // zod also returns a promise if a check throws. Its rejection must not end the process.
    result.catch(() => undefined);
    throw new Error('a check of the schema is asynchronous or has thrown an error');
  }
  if (result.issues === undefined) return result.value;
  const { path = [], message = 'is not valid' } = result.issues[0] ?? {};
  const steps = path.map((step) => String(typeof step === 'object' ? step.key : step));
  throw new Error(`${['$', ...steps].join('.')}: ${message}`);
}
