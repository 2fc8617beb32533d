/** Decodes records for the output of `consume` and for --search, --filter and --grep. */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { ConsumedRecord } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { isDecodedInternalTopic } from '../../../../client/schemas/internal-topics/internal-topics.ts';
import {
  type DecodedContent,
  type DecodedPart,
  type DecodedRecord,
  RecordDecoder,
} from '../../../../client/schemas/record-decoder.ts';
import type { RegistryClient } from '../../../../client/schemas/registry-client.ts';
import type { SchemaLookup } from '../../../../client/schemas/registry-types.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { SCHEMA_ID_HEADERS } from '../../../../common/schemas/framing.ts';
import { compileFieldFilter, type FieldFilter } from '../../../inspect/field-filter/field-filter.ts';
import { addFailures, type FilterFailures } from '../../../inspect/search/filter-failures.ts';
import { parseSearchLine, type SearchParameters } from '../../../inspect/search/search-line.ts';
import { compileTextFilter, type TextFilter } from '../../../inspect/search/text-filter.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { requireRegistry } from '../../connection/open-registry.ts';
import { type FilterOptions, type SearchedRecord, searches } from '../../input/record-filter.ts';
import { readSchemaFiles } from '../../input/schema-files.ts';
import { printMessage } from '../../output/output.ts';
import type { UnpackedRecord } from '../../output/record-unpack.ts';
import { FieldSample } from './empty-result.ts';

export interface DecodingOptions extends RegistryFlags, FilterOptions {
  readonly search?: string;
  readonly filter?: string;
  readonly decode?: boolean;
  readonly schemaFile: readonly string[];
  readonly keySchemaFile: readonly string[];
  readonly message?: string;
  readonly keyMessage?: string;
}

/**
 * `asked`: requested by an option. `offered`: the default on a terminal. `off`: records are decoded only for filtering.
 */
export type DecodedOutput = 'asked' | 'offered' | 'off';

/** Undefined if --search or --filter excludes the record. */
type Shown = (UnpackedRecord & SearchedRecord) | undefined;

const SCHEMA_HEADERS: readonly string[] = Object.values(SCHEMA_ID_HEADERS);

export class Decoding {
  readonly sample: FieldSample = new FieldSample();
  failures: FilterFailures | undefined;
  readonly #options: DecodingOptions;
  readonly #output: DecodedOutput;
  readonly #search: SearchParameters;
  readonly #hasTexts: TextFilter;
  readonly #filters: readonly FieldFilter[];
  readonly #readsKey: boolean;
  readonly #readsValue: boolean;
  #decoder!: RecordDecoder;
  #cluster!: Cluster;
  #registry: Promise<RegistryClient> | undefined;
  #reportedRegistry: string | undefined;

  /** Throws INVALID_ARGUMENT or INVALID_SCHEMA. */
  static async open(options: DecodingOptions, output: DecodedOutput): Promise<Decoding> {
    const decoding = new Decoding(options, output);
    const read = async (option: string, paths: readonly string[], message: string | undefined) =>
      paths.length === 0 ? undefined : { files: await readSchemaFiles(option, paths), message };
    decoding.#decoder = new RecordDecoder({
      lookup: decoding.#lookup,
      key: await read('--key-schema-file', options.keySchemaFile, options.keyMessage),
      value: await read('--schema-file', options.schemaFile, options.message),
    });
    return decoding;
  }

  private constructor(options: DecodingOptions, output: DecodedOutput) {
    this.#options = options;
    this.#output = output;
    const search = parseSearchLine(options.search ?? '');
    this.#search = search;
    this.#hasTexts = compileTextFilter({ ...search, isKeyExact: search.keyMatch === 'exact' });
    const conditions = [options.filter, search.filter || undefined];
    this.#filters = conditions.filter((each) => each !== undefined).map(compileFieldFilter);
    this.#readsKey = this.#isRead('key');
    this.#readsValue = this.#isRead('value');
  }

  /** The registry is located lazily, when a record first references a schema. */
  connect(cluster: Cluster): void {
    this.#cluster = cluster;
  }

  readonly #lookup: SchemaLookup = {
    schemaById: async (id, subject) => (await this.#findRegistry()).schemaById(id, subject),
    schemaByGuid: async (guid) => (await this.#findRegistry()).schemaByGuid(guid),
    version: async (subject, version, settings) => (await this.#findRegistry()).version(subject, version, settings),
  };

  #findRegistry(): Promise<RegistryClient> {
    this.#registry ??= requireRegistry(this.#cluster, this.#options);
    return this.#registry;
  }

  /** Returns a promise only if a schema has to be fetched. */
  apply(record: UnpackedRecord): Shown | Promise<Shown> {
    const decoded = this.#decoder.decode({
      topic: record.topic,
      // The key of an internal record determines how its value is decoded.
      key: this.#readsKey || isDecodedInternalTopic(record.topic) ? record.key : null,
      value: this.#readsValue ? record.value : null,
      headers: record.headers,
    });
    return decoded instanceof Promise
      ? decoded.then((each) => this.#shown(record, each))
      : this.#shown(record, decoded);
  }

  #isRead(part: 'key' | 'value'): boolean {
    if (this.#output !== 'off' || this.#isFiltered(part) || this.#isSearched(part)) return true;
    return this.#options.decode !== false && searches(this.#options, part);
  }

  #isFiltered(part: 'key' | 'value'): boolean {
    return this.#filters.some((filter) => filter.uses(part));
  }

  #isSearched(part: 'key' | 'value'): boolean {
    return this.#search.text !== '' || this.#search[part] !== '';
  }

  #shown(record: UnpackedRecord, { key, value }: DecodedRecord): Shown {
    this.#report(record, 'key', key);
    this.#report(record, 'value', value);
    const newKey = key?.kind === 'decoded' ? key : undefined;
    const newValue = value?.kind === 'decoded' ? value : undefined;
    const json = { key: newKey?.json, value: newValue?.json };
    if (!this.#hasTexts(record, json) || !this.#passesFilters(record, newKey, newValue)) return undefined;
    if ((key === undefined && value === undefined) || this.#options.decode === false) return record;
    if (this.#output === 'off') return { ...record, json };
    return {
      ...record,
      key: newKey === undefined ? record.key : Buffer.from(newKey.json),
      value: newValue === undefined ? record.value : Buffer.from(newValue.json),
      // Drop the schema ID header: if the record were produced again, it would mislabel the JSON as encoded.
      headers: record.headers.filter(({ key: name }) => [newKey, newValue][SCHEMA_HEADERS.indexOf(name)] === undefined),
      packed: record.packed ?? record,
      decoded: { key, value },
    };
  }

  #passesFilters(record: UnpackedRecord, key: DecodedContent | undefined, value: DecodedContent | undefined): boolean {
    if (this.#filters.length === 0) return true;
    const filtered = (key ?? value) ? { ...record, key: key ?? record.key, value: value ?? record.value } : record;
    this.sample.add(filtered);
    const onFailure = (reason: string): void => {
      this.failures = addFailures(this.failures, { records: 1, first: `${placeOf(record)}: ${reason}` });
    };
    return this.#filters.every((filter) => filter.matches(filtered, onFailure));
  }

  /**
   * If the user asked for decoding or filtering, an unavailable registry is fatal instead of silently yielding raw
   * bytes or missing records.
   */
  #report(record: ConsumedRecord, name: 'key' | 'value', part: DecodedPart | undefined): void {
    if (part?.kind !== 'failed') return;
    const { registryError, reason } = part;
    if (registryError === undefined) {
      printMessage(visibleText(`cannot decode the ${name} of ${placeOf(record)}: ${reason}`));
      return;
    }
    // Without a registry, a key that looks like it starts with a schema ID is probably just a binary number.
    const isHarmless = registryError.code === 'NO_REGISTRY' && name === 'key' && !this.#isFiltered('key');
    if (isHarmless) return;
    if (this.#output === 'asked' || this.#isFiltered(name)) throw registryError;
    if (this.#isSearched(name) && registryError.code !== 'NO_REGISTRY') throw registryError;
    if (this.#reportedRegistry === registryError.code) return;
    this.#reportedRegistry = registryError.code;
    printMessage(visibleText(`records are not decoded: ${registryError.message}. ${registryError.remedy ?? ''}`));
  }
}

function placeOf({ topic, partition, offset }: ConsumedRecord): string {
  return `${partitionName(topic, partition)} at offset ${offset}`;
}
