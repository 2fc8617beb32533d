/** Helpers for the generators of encoders and decoders. */
import { assert } from '../../base/assert.ts';
import { type Field, INT64_MAX } from '../schema.ts';

const RESERVED = new Set(
  (
    'arguments await break case catch class const continue debugger default delete do else enum eval export extends ' +
    'false finally for function if implements import in instanceof interface let new null package private protected ' +
    'public return static super switch this throw true try typeof var void while with yield ' +
    'r w value index tag end left mark'
  ).split(' '),
);

/** The local variable that holds a field. */
export function variable(name: string): string {
  assert(/^[A-Za-z][A-Za-z0-9]*$/.test(name), `${name} is a valid identifier`);
  return RESERVED.has(name) ? `${name}_` : name;
}

/** Combines names: `TopicData` and `partitionData` become `TopicDataPartitionData`. */
export function nested(owner: string, name: string): string {
  return `${owner}${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

/** Returns an expression for the default value of a field, which creates new objects and arrays each time. */
export function defaultExpression(field: Field): string {
  if (field.defaultValue === null) return 'null';
  switch (field.kind) {
    case 'array':
      return '[]';
    case 'bytes':
    case 'records':
      return 'NO_BYTES';
    case 'struct':
      return `{ ${Object.entries(field.fields!)
        .map(([name, inner]) => `${name}: ${defaultExpression(inner)}`)
        .join(', ')} }`;
    case 'wideInt64':
      return `${field.defaultValue}n`;
    default:
      return field.defaultValue === INT64_MAX ? '2 ** 63' : JSON.stringify(field.defaultValue);
  }
}

/** Indents every line by two spaces. */
export function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
