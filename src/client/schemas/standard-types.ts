/** The types that producers take and consumers get with the schema of a library. */
import type { StandardSchema } from './standard-schema.ts';

/** What a producer takes: the input of the schema. */
export type SchemaInput<S extends StandardSchema> = Marked<
  InputOf<TypesOf<S>['input'], TypesOf<S>['output']>,
  S,
  never
>;

/** What a consumer gets: the output of the schema. */
export type SchemaOutput<S extends StandardSchema> = Marked<TypesOf<S>['output'], S, true>;

/** An output that differs only by `readonly` is an input too. */
type InputOf<Input, Output> = unknown extends Input
  ? Input
  : [Output] extends [Input]
    ? Input
    : [Output] extends [DeepReadonly<Input>]
      ? Input | Output
      : Input;

type DeepReadonly<T> = T extends object ? { readonly [Name in keyof T]: DeepReadonly<T[Name]> } : T;

type TypesOf<S extends StandardSchema> = NonNullable<S['~standard']['types']>;

/**
 * If a schema turns a number into another, such as dollars into cents, its output looks like its input, and sending it on
 * would multiply again. A property that exists only in the types tells them apart.
 */
type Marked<T, S, Mark> = 0 extends 1 & S
  ? T
  : true extends ChangesNumber<S, []>
    ? T extends null | undefined
      ? T
      : T & { readonly '~alreadyTransformed'?: Mark }
    : T;

/** Standard Schema does not show transformations, so this knows the types of zod and Valibot. Recursive schemas need the limit. */
type ChangesNumber<S, Depth extends unknown[]> = Depth['length'] extends 6
  ? false
  : S extends { readonly _zod: { readonly def: infer Definition } }
    ? Definition extends { readonly in: { readonly _zod: infer In }; readonly out: { readonly _zod: infer Out } }
      ? IsZodStep<In, Out> | ChangesNumber<Definition['in'], [...Depth, 0]>
      : ChangesNumber<PartsOf<Definition>, [...Depth, 0]>
    : S extends { readonly type: 'transform'; readonly operation: (input: infer In) => infer Out }
      ? AreNumbers<In, Out>
      : S extends { readonly kind: 'schema' }
        ? ChangesNumber<PartsOf<S>, [...Depth, 0]>
        : false;

type IsZodStep<In, Out> = [In, Out] extends [
  { readonly input: infer Input },
  { readonly def: { readonly type: 'transform' }; readonly output: infer Output },
]
  ? AreNumbers<Input, Output>
  : false;

type AreNumbers<In, Out> = 0 extends 1 & (In | Out) ? false : [NonNullable<In | Out>] extends [number] ? true : false;

type PartsOf<S> =
  | S[keyof S & ('element' | 'innerType' | 'valueType' | 'item' | 'wrapped' | 'value')]
  | MembersOf<S[keyof S & ('shape' | 'entries' | 'options' | 'items' | 'pipe')]>;

type MembersOf<T> = T extends readonly unknown[] ? T[number] : T[keyof T];
