/** The semantic checks that protoc applies to a file after name resolution. */

import { clipText } from '../../base/text/clip-text.ts';
import { invalidSchema } from '../format.ts';
import { needsDistinctJsonNames, ownFeatures } from './features.ts';
import {
  allMessages,
  defaultJsonName,
  type Enum,
  type Field,
  is64Bit,
  isEdition,
  isMap,
  isNumeric,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  type Message,
  mapEntryName,
  type ProtoFile,
  qualify,
  type Range,
  scopeOf,
  valueNamed,
} from './model.ts';
import { optionSites } from './options.ts';
import { isIdentifier } from './symbols.ts';

const INTERNAL_NUMBERS = { from: 19_000, to: 19_999 };

/** Where a feature can be set, besides in the options of the file. */
const FEATURE_SITES: Readonly<Record<string, readonly string[]>> = {
  field_presence: ['Field'],
  repeated_field_encoding: ['Field'],
  utf8_validation: ['Field'],
  message_encoding: ['Field'],
  enum_type: ['Enum'],
  json_format: ['Message', 'Enum'],
};

export function checkRules(file: ProtoFile): void {
  checkFeatureSites(file);
  const messages = allMessages(file);
  for (const message of messages) checkMessage(message);
  for (const { enums, extensions } of [file, ...messages]) {
    for (const type of enums) checkEnum(type);
    for (const field of extensions) checkField(field, file, false);
  }
}

function checkFeatureSites(file: ProtoFile): void {
  for (const { options, typeName, owner } of optionSites(file)) {
    if (valueNamed(options.values, 'features') === undefined) continue;
    if (!isEdition(file)) throw invalidSchema(`Only editions have features, but ${owner} sets one in ${file.syntax}`);
    for (const [name, value] of Object.entries(ownFeatures(options))) {
      const kinds = FEATURE_SITES[name];
      const fits = kinds === undefined || ['File', ...kinds].some((kind) => typeName.endsWith(`.${kind}Options`));
      if (!fits || value?.endsWith('_UNKNOWN') || (options === file.options && value === 'LEGACY_REQUIRED')) {
        throw invalidSchema(`The feature ${name} = ${value} cannot be set for ${owner}`);
      }
    }
  }
}

function checkMessage(message: Message): void {
  const { file, fullName } = message;
  if (file.syntax === 'proto3' && message.extensionRanges.length > 0) {
    throw invalidSchema(`${fullName} has extension ranges, which proto3 does not allow`);
  }
  const ranges = [...message.reservedRanges, ...message.extensionRanges];
  checkReserved(message, message.fields, ranges, { from: 1, to: MAX_FIELD_NUMBER });
  const isStrict = needsDistinctJsonNames(file, message.options);
  const byJsonName = new Map<string, Field>();
  for (const field of message.fields) {
    checkField(field, file, message.isMapEntry);
    const other = message.fieldsByNumber.get(field.number)!;
    if (other !== field) {
      const problem = `The fields ${other.name} and ${field.name} of ${fullName} both have the number ${field.number}`;
      throw invalidSchema(problem, 'Give each field its own number.');
    }
    const twin = byJsonName.get(field.jsonName);
    if (twin !== undefined && (isStrict || (hasOwnJsonName(field) && hasOwnJsonName(twin)))) {
      const both = `${twin.name} and ${field.name} of ${fullName}`;
      throw invalidSchema(`The fields ${both} both have the JSON name ${clipText(field.jsonName)}`);
    }
    byJsonName.set(field.jsonName, field);
  }
  const used = new Set(message.fields.map((field) => field.oneof));
  const empty = message.oneofs.find((oneof) => !used.has(oneof));
  if (empty !== undefined) throw invalidSchema(`The oneof ${empty.fullName} has no field`);
}

const hasOwnJsonName = (field: Field): boolean => field.jsonName !== defaultJsonName(field.name);

function checkField(field: Field, file: ProtoFile, isInMap: boolean): void {
  const problem =
    numberProblem(field) ??
    syntaxProblem(field, file) ??
    (isInMap ? undefined : optionProblem(field, file)) ??
    (isMap(field) ? mapProblem(field) : undefined) ??
    (field.extendee === undefined ? undefined : extensionProblem(field, file));
  if (problem !== undefined) throw invalidSchema(`The field ${field.fullName} ${problem}`);
}

function numberProblem({ number }: Field): string | undefined {
  if (number < 1 || number > MAX_FIELD_NUMBER) {
    return `has the number ${number}; numbers go from 1 to ${MAX_FIELD_NUMBER}`;
  }
  const { from, to } = INTERNAL_NUMBERS;
  if (number >= from && number <= to)
    return `has the number ${number}; Protobuf reserves ${from} to ${to} for internal use`;
  return undefined;
}

function syntaxProblem(field: Field, file: ProtoFile): string | undefined {
  if (field.isGroup) {
    if (file.syntax !== 'proto2') return 'is a group, which only proto2 has';
    const body = field.message!;
    const isBeside = scopeOf(body.fullName) === scopeOf(field.fullName) && body.file === file;
    if (!/^[A-Z]/.test(body.name) || body.name.toLowerCase() !== field.name || !isBeside) {
      return 'is a group, whose name must begin with a capital letter';
    }
  }
  if (isEdition(file) && (field.label === 'optional' || field.label === 'required')) {
    return `is ${field.label}; editions have features.field_presence instead`;
  }
  if (field.oneof !== undefined && field.label !== undefined) return `is in a oneof and cannot be ${field.label}`;
  if (file.syntax === 'proto3') {
    if (field.label === 'required') return 'is required, which proto3 does not allow';
    if (field.defaultLiteral !== undefined) return 'has a default, which proto3 does not allow';
  }
  const needsOpenEnum = file.syntax === 'proto3' || (!field.hasPresence && field.label !== 'repeated');
  if (needsOpenEnum && field.enum?.isClosed && field.extendee === undefined) {
    return `cannot have the closed enum ${field.enum.fullName}, such as one of proto2`;
  }
  return undefined;
}

function optionProblem(field: Field, file: ProtoFile): string | undefined {
  const option = (name: string) => valueNamed(field.options.values, name);
  const isRepeated = field.label === 'repeated';
  if (field.defaultLiteral !== undefined && !field.hasPresence) return 'has no presence, so it cannot have a default';
  if (option('packed') !== undefined && isEdition(file)) {
    return 'has the option packed; editions have features.repeated_field_encoding instead';
  }
  const features = ownFeatures(field.options);
  if ((option('packed') || features.repeated_field_encoding === 'PACKED') && !(isRepeated && isNumeric(field))) {
    return 'cannot be packed; only repeated numbers, bools and enums can';
  }
  if (option('lazy') && field.message === undefined) return 'cannot be lazy, because it is not a message';
  if (option('jstype') && !is64Bit(field.scalar)) return 'cannot have a jstype, because it is not a 64-bit integer';
  const hasFixedPresence = isRepeated || field.oneof !== undefined || field.extendee !== undefined;
  if (features.field_presence && (hasFixedPresence || (field.message && features.field_presence === 'IMPLICIT'))) {
    return `cannot have the field_presence ${features.field_presence}`;
  }
  if (features.repeated_field_encoding && !isRepeated) return 'is not repeated, but has a repeated_field_encoding';
  if (features.utf8_validation && field.scalar !== 'string' && !isMap(field)) return 'has no UTF-8 to validate';
  if (features.message_encoding && (!field.message || isMap(field))) return 'cannot have a message_encoding';
  if (/^\[.*\]$|\0/s.test(field.jsonName)) return 'has an invalid json_name';
  return undefined;
}

function mapProblem(field: Field): string | undefined {
  const entry = field.message!;
  const [key, value] = [entry.fieldsByNumber.get(1), entry.fieldsByNumber.get(2)];
  const parts = [entry.fields, entry.messages, entry.enums, entry.oneofs, entry.extensions, entry.extensionRanges];
  const isWellFormed =
    field.label === 'repeated' &&
    field.extendee === undefined &&
    entry.fullName === qualify(scopeOf(field.fullName), mapEntryName(field.name)) &&
    parts.flat().length === 2 &&
    entry.fields.every((each) => each.label !== 'repeated' && each.label !== 'required');
  if (!isWellFormed || key?.name !== 'key' || value?.name !== 'value') {
    return `has the type ${entry.fullName}, which is the entry of a map; write map<K, V> instead`;
  }
  if (key.scalar === undefined || ['float', 'double', 'bytes'].includes(key.scalar)) {
    return 'is a map, whose keys must be integers, bools or strings';
  }
  if (value.enum !== undefined && value.enum.values[0]?.number !== 0)
    return 'is a map of an enum that must begin with 0';
  return undefined;
}

function extensionProblem(field: Field, file: ProtoFile): string | undefined {
  const extendee = field.extendee!;
  if (!isForExtensions(extendee, field.number)) {
    return `has the number ${field.number}, which ${extendee.fullName} does not declare for extensions`;
  }
  if (field.isRequired) return 'is an extension, which cannot be required';
  if (hasOwnJsonName(field)) return 'is an extension, which cannot have a json_name';
  if (file.syntax === 'proto3' && !/^google\.protobuf\.\w+Options$/.test(extendee.fullName)) {
    return 'is an extension, which proto3 allows only for options';
  }
  return undefined;
}

const sortedExtensionRanges = new WeakMap<Message, readonly Range[]>();

/** A binary search, because a file can have many thousands of ranges and of extensions. */
function isForExtensions(message: Message, number: number): boolean {
  const ranges = sortedExtensionRanges.get(message) ?? message.extensionRanges.toSorted((a, b) => a.from - b.from);
  sortedExtensionRanges.set(message, ranges);
  let low = 0;
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (ranges[middle]!.to < number) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]!.from <= number;
}

function checkEnum(type: Enum): void {
  const { fullName, values } = type;
  const bounds = { from: -MAX_ENUM_NUMBER - 1, to: MAX_ENUM_NUMBER };
  if (values.length === 0) throw invalidSchema(`The enum ${fullName} has no value`);
  if (!type.isClosed && values[0]!.number !== 0) {
    throw invalidSchema(
      `The first value of the enum ${fullName} must be 0`,
      'Begin with a value such as UNSPECIFIED = 0.',
    );
  }
  checkReserved(type, values, type.reservedRanges, bounds);
  const allowsAlias = valueNamed(type.options.values, 'allow_alias') === true;
  if (allowsAlias && type.names.size === values.length) {
    throw invalidSchema(`The enum ${fullName} allows aliases but has none`, 'Remove the option allow_alias.');
  }
  for (const { name, number } of values) {
    if (number < bounds.from || number > bounds.to)
      throw invalidSchema(`${name} of ${fullName} does not fit in 32 bits`);
    if (allowsAlias || type.names.get(number) === name) continue;
    const problem = `${type.names.get(number)} and ${name} of the enum ${fullName} both have the number ${number}`;
    throw invalidSchema(problem, 'Give each value its own number, or add: option allow_alias = true;');
  }
  if (values.length > 1 && needsDistinctJsonNames(type.file, type.options)) checkShortNames(type);
}

/** Code generators strip the enum's name as a prefix from its values and change their case. */
function checkShortNames(type: Enum): void {
  const prefix = new RegExp(`^_*${[...type.name.replaceAll('_', '')].join('_*')}_*(?=[^_])`, 'i');
  const seen = new Map<string, Enum['values'][number]>();
  for (const value of type.values) {
    const shortName = defaultJsonName(`_${value.name.replace(prefix, '').toLowerCase()}`);
    const other = seen.get(shortName);
    if (other !== undefined && other.number !== value.number) {
      throw invalidSchema(
        `${other.name} and ${value.name} of ${type.fullName} differ only in case or by the enum's name`,
      );
    }
    seen.set(shortName, value);
  }
}

function checkReserved(
  type: Message | Enum,
  members: readonly { name: string; number: number }[],
  ranges: readonly Range[],
  bounds: Range,
): void {
  const sorted = ranges.toSorted((a, b) => a.from - b.from);
  for (const [index, { from, to }] of sorted.entries()) {
    const range = `The range ${from} to ${to} of ${type.fullName}`;
    if (from > to || from < bounds.from || to > bounds.to) throw invalidSchema(`${range} is invalid`);
    if (index > 0 && from <= sorted[index - 1]!.to) throw invalidSchema(`${range} overlaps another one`);
  }
  const names = new Set(type.reservedNames);
  if (names.size < type.reservedNames.length) throw invalidSchema(`${type.fullName} reserves a name twice`);
  if (isEdition(type.file) && !type.reservedNames.every(isIdentifier)) {
    throw invalidSchema(`${type.fullName} reserves an invalid name`);
  }
  let next = 0;
  for (const { name, number } of members.toSorted((a, b) => a.number - b.number)) {
    if (names.has(name)) throw invalidSchema(`The name ${name} is reserved in ${type.fullName}`, 'Use another name.');
    while (next < sorted.length && sorted[next]!.to < number) next++;
    if (next < sorted.length && sorted[next]!.from <= number) {
      throw invalidSchema(
        `${name} has the number ${number}, which is reserved in ${type.fullName}`,
        'Use another number.',
      );
    }
  }
}
