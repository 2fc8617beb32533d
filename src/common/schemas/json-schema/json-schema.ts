/** JSON Schema drafts 04, 06, 07, 2019-09 and 2020-12. */
import { clipText } from '../../base/text/clip-text.ts';
import { Decimal } from '../decimal.ts';
import { isJsonObject, type JsonObject, type JsonValue, parseExactJson, stringifyExactJson } from '../exact-json.ts';
import {
  type CodecOptions,
  checkSourceSize,
  invalidSchema,
  type ParsedSchema,
  type SchemaCodec,
  type SchemaFormat,
  type SchemaSource,
} from '../format.ts';
import { DEFAULT_SCHEMA_LIMITS, type SchemaLimits } from '../limits.ts';
import { buildNodes, type SchemaGraph } from './build-nodes.ts';
import { type JsonCodecOptions, JsonSchemaCodec } from './codec.ts';
import { compareSchemas } from './compare/compare.ts';
import { Documents } from './documents.ts';
import { typeScriptOf } from './typescript.ts';
import { normalizedJson } from './values.ts';
import { type UncheckedPattern, uncheckedPatternsOf, warningsOf } from './warnings.ts';

export { PATTERN_REMEDY } from './warnings.ts';

export const jsonSchemaFormat: SchemaFormat<JsonSchema> = {
  type: 'JSON',
  parse: (source, limits = DEFAULT_SCHEMA_LIMITS) => new JsonSchema(source, limits),
  compare: (reader, writer, options = {}) =>
    compareSchemas(reader.graph.root, writer.graph.root, reader.name ?? writer.name ?? '$', options),
  warnings: (proposed) => proposed.warnings(),
};

export class JsonSchema implements ParsedSchema {
  readonly type = 'JSON';
  readonly name: string | undefined;
  readonly graph: SchemaGraph;
  readonly #text: string;

  constructor(source: SchemaSource, limits: SchemaLimits) {
    checkSourceSize(source, limits);
    const json = parseDocument(source.text, 'The schema', limits);
    const references = (source.references ?? []).map(({ name, text }) => ({
      name,
      schema: parseDocument(text, `The reference ${clipText(name)}`, limits),
    }));
    this.graph = buildNodes(new Documents(json, references), limits);
    this.name = isJsonObject(json) && typeof json.title === 'string' ? json.title : undefined;
    this.#text = source.text;
  }

  /** Removes whitespace. Members keep their order, and numbers their notation. */
  canonicalText(): string {
    const order = new Map<JsonObject, string[]>();
    const write = (value: JsonValue): string => {
      if (Array.isArray(value)) return `[${value.map(write).join(',')}]`;
      if (!isJsonObject(value)) return stringifyExactJson(value);
      return `{${(order.get(value) ?? []).map((name) => `${JSON.stringify(name)}:${write(value[name]!)}`).join(',')}}`;
    };
    return write(
      parseExactJson(this.#text, { number: Decimal.fromJson, onKeys: (object, keys) => order.set(object, keys) }),
    );
  }

  normalizedText(): string {
    return normalizedJson(parseExactJson(this.#text));
  }

  warnings(checksFormats = false): string[] {
    return warningsOf(this.graph, checksFormats);
  }

  uncheckedPatterns(): UncheckedPattern[] {
    return uncheckedPatternsOf(this.graph);
  }

  codec(options: CodecOptions & JsonCodecOptions = {}): SchemaCodec {
    return new JsonSchemaCodec(this.graph, this.name, options);
  }

  typeScript(options: { readonly rootName?: string } = {}): string {
    return typeScriptOf(this.graph.root, this.name, options.rootName);
  }
}

function parseDocument(text: string, what: string, limits: SchemaLimits): JsonValue {
  try {
    // A nested schema takes up to two JSON levels: the keyword's object or array, and the schema itself.
    return parseExactJson(text, { number: Decimal.fromJson, maxDepth: 2 * limits.maxDepth });
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw invalidSchema(`${what} is not valid JSON: ${error.message}`);
  }
}
