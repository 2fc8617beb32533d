/** Converts the cells of a CSV file to the JSON that a schema expects. The encoder then validates the values. */
import type { PartEncoder } from '../../../../client/schemas/record-encoder.ts';
import { clipText } from '../../../../common/base/text/clip-text.ts';
import { AvroSchema } from '../../../../common/schemas/avro/avro-format.ts';
import { logicalTypeOf } from '../../../../common/schemas/avro/logical-types.ts';
import type { AvroType } from '../../../../common/schemas/avro/types.ts';
import { shapeOfType } from '../../../../common/schemas/avro/unions.ts';
import { parseExactJson } from '../../../../common/schemas/exact-json.ts';
import type { JsonSchema } from '../../../../common/schemas/json-schema/json-schema.ts';
import { ALWAYS, type SchemaNode } from '../../../../common/schemas/json-schema/schema-node.ts';
import { describeKinds, KINDS, type Kind, kindOf } from '../../../../common/schemas/json-schema/values.ts';
import { allMessages, type Field } from '../../../../common/schemas/protobuf/model.ts';
import { ProtobufSchema } from '../../../../common/schemas/protobuf/protobuf-format.ts';
import { isTransparent, isWellKnown, shortFormOf } from '../../../../common/schemas/protobuf/well-known-values.ts';
import type { CellConverter, CellTypes } from '../../../inspect/record-text/csv-header.ts';
import { checkJsonSize } from '../../../inspect/record-text/input-limits.ts';
import { badInput } from '../../../inspect/record-text/input-record.ts';
import { dateCell, timestampCell } from './time-cells.ts';

/**
 * The kinds of JSON value that a field accepts. `empty` is the empty string, which a date or an enum does not. A field that
 * accepts only one of `date` and `timestamp` has that type.
 */
type Kinds = readonly (Kind | 'empty' | 'date' | 'timestamp')[];

const TEXT: Kinds = ['string', 'empty', 'date', 'timestamp'];
const NUMBER: Kinds = ['integer', 'fraction'];
const DECIMAL = /^(?:\+|(-))?(?=\.?\d)(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i;

export function cellTypes(key: PartEncoder | undefined, value: PartEncoder | undefined): CellTypes {
  return {
    key: key && ((column) => converter(column, kindsOf(key))),
    field: value && ((column) => converter(column, kindsOf(value, column))),
  };
}

function converter(column: string, kinds: Kinds): CellConverter {
  const isText = kinds.includes('string') || kinds.length === 0;
  const ifEmpty = kinds.includes('null') ? 'null' : kinds.includes('empty') ? '""' : undefined;
  const label = `column "${clipText(column)}"`;
  const isDate = kinds.includes('date');
  const timeCell = isDate === kinds.includes('timestamp') ? undefined : isDate ? dateCell : timestampCell;
  return (cell) => {
    if (isText) return cell === '' ? ifEmpty : JSON.stringify(timeCell?.(cell, label) ?? cell);
    const text = cell.trim();
    const json = text === '' ? ifEmpty : jsonOf(text, kinds);
    if (json !== undefined || text === '') return json;
    const expected = describeKinds(KINDS.filter((kind) => kind !== 'null' && kinds.includes(kind)));
    throw badInput(
      `${label}: expected ${expected}, but found ${JSON.stringify(clipText(cell))}`,
      'Write numbers as in 1234.5, booleans as true or false, and arrays and objects as JSON.',
    );
  };
}

function jsonOf(text: string, kinds: Kinds): string | undefined {
  const number = DECIMAL.exec(text);
  if (number !== null) {
    const [, sign = '', digits, fraction = '', exponent = ''] = number;
    const whole = sign + (digits!.replace(/^0+/, '') || '0');
    if (kinds.includes('fraction')) return `${whole}${fraction && `.${fraction}`}${exponent}`;
    // An integer with an exponent is an ID that a spreadsheet has rounded.
    return kinds.includes('integer') && exponent === '' && /^0*$/.test(fraction) ? whole : undefined;
  }
  // PostgreSQL writes t and f.
  if (/^(?:t|true|f|false)$/i.test(text)) return kinds.includes('boolean') ? String(/^t/i.test(text)) : undefined;
  if (/^(?:NaN|-?Infinity)$/.test(text)) return kinds.includes('fraction') ? `"${text}"` : undefined;
  if (!kinds.includes(text.startsWith('[') ? 'array' : 'object') || !/^[[{]/.test(text)) return undefined;
  checkJsonSize(text);
  try {
    parseExactJson(text);
    return text;
  } catch {
    return undefined;
  }
}

/** For a field, or without a name for the whole value. An unknown field is text, which the encoder then rejects. */
function kindsOf({ schema: { parsed }, codec }: PartEncoder, name?: string): Kinds {
  if (parsed instanceof AvroSchema) {
    const { root } = parsed;
    const record = (root.kind === 'union' ? root.branches : [root]).find((type) => type.kind === 'record');
    const field = root.kind === 'map' ? root.values : record?.fieldsByName.get(name ?? '')?.type;
    const type = name === undefined ? root : field;
    return type === undefined ? TEXT : ofAvro(type);
  }
  if (parsed instanceof ProtobufSchema) {
    if (name === undefined) return ['object'];
    const field = allMessages(parsed.file)
      .find(({ fullName }) => fullName === codec.name)
      ?.fieldsByName.get(name);
    return field === undefined ? TEXT : ofProtobuf(field);
  }
  const { root } = (parsed as JsonSchema).graph;
  if (name === undefined) return ofJsonValue(root);
  const kinds = combined(root, (node) => {
    const matched = node.patternProperties.find(([pattern]) => pattern.test(name))?.[1];
    return ofJsonValue(node.properties.get(name) ?? matched ?? node.additionalProperties ?? ALWAYS);
  });
  // A field without a type stays as it is.
  return KINDS.every((kind) => kinds.includes(kind)) ? TEXT : kinds;
}

function ofAvro(type: AvroType): Kinds {
  if (type.kind === 'union') return type.branches.flatMap(ofAvro);
  const quantity = logicalTypeOf(type)?.quantity;
  if (quantity === 'date' || quantity === 'timestamp') return ['string', quantity];
  const isPlain = quantity === undefined;
  if (isPlain && (type.kind === 'string' || type.kind === 'bytes')) return TEXT;
  const shape = shapeOfType(type, 'json');
  if (shape !== 'number') return [shape as Kind];
  return isPlain && (type.kind === 'int' || type.kind === 'long') ? ['integer'] : NUMBER;
}

/** An empty cell leaves the field unset. */
function ofProtobuf({ label, message, scalar }: Field): Kinds {
  if (label === 'repeated') return ['array', 'object'];
  if (message !== undefined) {
    if (message.fullName === 'google.protobuf.Timestamp') return ['string', 'timestamp'];
    if (shortFormOf(message) !== undefined || isWellKnown(message, 'Value')) return ['string'];
    return isTransparent(message) ? ofProtobuf(message.fields[0]!) : ['object'];
  }
  if (scalar === undefined || scalar === 'string' || scalar === 'bytes')
    return label === 'required' ? TEXT : ['string'];
  return scalar === 'bool' ? ['boolean'] : scalar === 'float' || scalar === 'double' ? NUMBER : ['integer'];
}

function ofJsonValue(root: SchemaNode): Kinds {
  return combined(root, ({ kinds, values, length, format, pattern }) => {
    const allowed = values && [...values.values()];
    const own = kinds.filter((kind) => allowed?.some((value) => kindOf(value) === kind) ?? true);
    const mayBeEmpty = allowed?.includes('') ?? (length.min === 0 && format === undefined && pattern === undefined);
    if (!own.includes('string')) return own;
    const times: Kinds = format === 'date' ? ['date'] : format === 'date-time' ? ['timestamp'] : ['date', 'timestamp'];
    return mayBeEmpty ? [...own, ...times, 'empty'] : [...own, ...times];
  });
}

/** Narrows the kinds that a node allows by those of its `$ref`, `allOf`, `anyOf` and `oneOf`. */
function combined(node: SchemaNode, own: (node: SchemaNode) => Kinds, known = new Map<SchemaNode, Kinds>()): Kinds {
  if (!known.has(node)) {
    const of = (other: SchemaNode): Kinds => combined(other, own, known);
    const limits = [...node.allOf.map(of), node.anyOf?.flatMap(of), node.oneOf?.flatMap(of)];
    const kinds = own(node).filter((kind) => limits.every((limit) => limit?.includes(kind) ?? true));
    known.set(node, kinds);
  }
  return known.get(node)!;
}
