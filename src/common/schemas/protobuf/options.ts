/** Interprets options, so that different notations of an option and its bytes in a descriptor all compare equal. */

import { SluiceError } from '../../base/errors.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { invalidSchema } from '../format.ts';
import { ValueError } from '../value-error.ts';
import { valueOfLiteral } from './literals.ts';
import {
  allMessages,
  type Declaration,
  type Extensions,
  type Field,
  type FieldValues,
  type Literal,
  type Message,
  type OptionName,
  type OptionStatement,
  type Options,
  type ProtoFile,
  qualify,
  scopeOf,
  valueNamed,
} from './model.ts';
import type { Resolver } from './symbols.ts';
import { readMessage } from './wire.ts';

export interface OptionSite {
  readonly options: Options;
  /** The message that declares the standard options of this kind of site. */
  readonly typeName: string;
  readonly owner: string;
  /** The scope in which lookup of a custom option's name begins. */
  readonly scope: string;
}

/** The declarations in a file that have options. */
export function optionSites(file: ProtoFile): OptionSite[] {
  const sites = new Map<Options, OptionSite>();
  const add = (kind: string, declarations: readonly Pick<Declaration, 'fullName' | 'options'>[]) => {
    for (const { fullName, options } of declarations) {
      if (options.statements.length === 0 && !options.bytes?.length) continue;
      const owner = kind === 'File' ? 'the file' : fullName;
      sites.set(options, { options, typeName: `google.protobuf.${kind}Options`, owner, scope: scopeOf(fullName) });
    }
  };
  add('File', [{ fullName: qualify(file.package, 'file'), options: file.options }]);
  const messages = allMessages(file);
  add('Message', messages);
  for (const { fullName, fields, oneofs, extensionRanges } of messages) {
    add('Field', fields);
    add('Oneof', oneofs);
    for (const { options } of extensionRanges) add('ExtensionRange', [{ fullName, options }]);
  }
  for (const { enums, extensions } of [file, ...messages]) {
    add('Field', extensions);
    add('Enum', enums);
    for (const { values } of enums) add('EnumValue', values);
  }
  add('Service', file.services);
  for (const { methods } of file.services) add('Method', methods);
  return [...sites.values()];
}

export interface CustomOptions {
  readonly resolve: Resolver;
  readonly extensions: Extensions;
}

/** Sets `options.values`. Without `custom`, it reads only the standard options. */
export function interpretOptions(site: OptionSite, type: Message, custom?: CustomOptions): void {
  readOptions(site, type, custom);
  if (custom === undefined) return;
  const { values } = site.options;
  const features = valueNamed(values, 'features') as FieldValues | undefined;
  const shadowed = [...values!.keys(), ...(features?.keys() ?? [])].filter(
    (field) =>
      field.extendee !== undefined && findExtension(custom, field.fullName, site.scope, field.extendee) !== field,
  );
  if (shadowed.length > 0) site.options.shadowed = new Set(shadowed);
}

function findExtension({ resolve }: CustomOptions, name: string, scope: string, extendee: Message): Field | undefined {
  try {
    const target = resolve(name, scope, '', 'any');
    return target.kind === 'field' && target.extendee === extendee ? target : undefined;
  } catch (error) {
    if (error instanceof SluiceError) return undefined;
    throw error;
  }
}

function readOptions(site: OptionSite, type: Message, custom: CustomOptions | undefined): void {
  const { options } = site;
  if (options.bytes !== undefined) {
    try {
      const extensions = custom?.extensions ?? new Map();
      options.values = readMessage(type, options.bytes, { extensions, rejectsUnknown: custom !== undefined });
      return;
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      const problem = error.describe(type.name);
      const remedy = 'Import the file that defines the option, and name it as a reference.';
      throw invalidSchema(`The options of ${site.owner} are invalid: ${problem}`, remedy);
    }
  }
  options.values = new Map();
  for (const statement of options.statements) {
    if (custom !== undefined || !statement.path.some((part) => part.isExtension)) {
      new StatementReader(site, statement, custom).addTo(type, options.values);
    }
  }
}

class StatementReader {
  readonly #site: OptionSite;
  readonly #statement: OptionStatement;
  readonly #custom: CustomOptions | undefined;

  constructor(site: OptionSite, statement: OptionStatement, custom: CustomOptions | undefined) {
    this.#site = site;
    this.#statement = statement;
    this.#custom = custom;
  }

  addTo(optionsType: Message, optionValues: FieldValues): void {
    const { path, value } = this.#statement;
    let type = optionsType;
    let values = optionValues;
    for (const part of path.slice(0, -1)) {
      const field = this.#field(type, part);
      if (field.message === undefined || field.label === 'repeated') {
        throw this.#error(`${field.name} is not a single message`);
      }
      if (!values.has(field)) this.#set(values, field, new Map());
      type = field.message;
      values = values.get(field) as FieldValues;
    }
    const field = this.#field(type, path.at(-1)!);
    this.#set(values, field, this.#value(field, value, false));
  }

  #field(type: Message, { name, isExtension }: OptionName): Field {
    if (isExtension) {
      // A fully qualified name also resolves without its leading dot: stored texts contain such names, and protoc
      // allows no leading dot between braces.
      const custom = this.#custom!;
      const found = findExtension(custom, name, this.#site.scope, type) ?? findExtension(custom, name, '', type);
      if (found !== undefined) return found;
      custom.resolve(name, this.#site.scope, `An option of ${this.#site.owner} is`, 'any');
      throw this.#error(`${name} does not extend ${type.fullName}`);
    }
    // The text format refers to a group by its type name.
    const field = type.fieldsByName.get(name) ?? type.fieldsByName.get(name.toLowerCase());
    const isMeant = field?.name === name || (field?.isDelimited && field.message!.name === name);
    if (field !== undefined && isMeant && name !== 'uninterpreted_option') return field;
    throw this.#error(`${type.fullName} has no field ${clipText(name)}`);
  }

  #value(field: Field, literal: Literal, isTextFormat: boolean): unknown {
    if (field.message === undefined || literal.kind !== 'message') {
      const value = field.message === undefined ? valueOfLiteral(field, literal, isTextFormat) : undefined;
      if (value !== undefined) return value;
      throw this.#error(`${field.name} needs a value of the type ${field.scalar ?? field.typeName!.slice(1)}`);
    }
    const values: FieldValues = new Map();
    for (const entry of literal.entries) {
      if (entry.isExtension && this.#custom === undefined) continue;
      const inner = this.#field(field.message, entry);
      const items = entry.value.kind === 'list' && inner.label === 'repeated' ? entry.value.items : [entry.value];
      for (const item of items) this.#set(values, inner, this.#value(inner, item, true));
    }
    const missing = field.message.requiredFields.find((each) => !values.has(each));
    if (missing !== undefined) throw this.#error(`the required field ${missing.name} is missing`);
    return values;
  }

  #set(values: FieldValues, field: Field, value: unknown): void {
    if (field.label === 'repeated') {
      if (!values.has(field)) values.set(field, []);
      (values.get(field) as unknown[]).push(value);
      return;
    }
    if (values.has(field)) throw this.#error(`${field.name} is set twice`);
    const rival = field.oneof && values.keys().find((each) => each.oneof === field.oneof);
    if (rival !== undefined) throw this.#error(`${rival.name} and ${field.name} belong to one oneof`);
    values.set(field, value);
  }

  #error(problem: string): Error {
    const name = this.#statement.path.map((part) => (part.isExtension ? `(${part.name})` : part.name)).join('.');
    return invalidSchema(`The option ${clipText(name)} of ${this.#site.owner} is invalid: ${problem}`);
  }
}
