/** Messages between the console and its worker processes. They contain only plain data. */
import type { FileSchema } from '../../../../client/schemas/record-decoder.ts';
import type { SchemaText } from '../../../../client/schemas/registry-types.ts';
import type { SearchTexts } from '../../../inspect/search/text-filter.ts';
import type { ChangedLine, ChosenDecoder, DecodedData, SchemaChoice, SchemaExample } from '../api-types.ts';
import type { MessageLookup } from './any-schemas.ts';
import type { PackedRecords } from './packed-records.ts';

export type Part = 'key' | 'value';

/** The schema files of one topic. */
export type TopicFiles = Readonly<Partial<Record<Part, FileSchema>>>;

export interface Jobs {
  readonly decode: { readonly input: DecodeJob; readonly output: DecodeResult[] };
  readonly encode: { readonly input: SchemaJob & { readonly json: string }; readonly output: Uint8Array };
  readonly example: { readonly input: SchemaJob; readonly output: SchemaExample };
  readonly compare: {
    readonly input: { readonly from: SchemaText; readonly to: SchemaText };
    readonly output: ChangedLine[];
  };
}

export type Job = { [Name in keyof Jobs]: { readonly name: Name; readonly input: Jobs[Name]['input'] } }[keyof Jobs];

export interface DecodeSettings {
  /** An expression on fields. */
  readonly filter?: string | undefined;
  /** Searched in the bytes and in the decoded JSON. */
  readonly texts?: SearchTexts | undefined;
  /** Used instead of any schema. */
  readonly chosen?: Readonly<Partial<Record<Part, ChosenDecoder>>>;
  /** Longer JSON is truncated. */
  readonly maxChars: number;
  /** Whether the job fails if the registry is unavailable. Otherwise the error is reported on each affected record. */
  readonly needsRegistry?: boolean;
}

export interface DecodeJob extends DecodeSettings {
  /** Jobs with the same scope and topic share cached schemas. A scope is never shared between users. */
  readonly scope: string;
  readonly topic: string;
  readonly hasRegistry: boolean;
  readonly files: TopicFiles;
  readonly records: PackedRecords;
}

/** Null for a record that does not match, and the reason for one on which the filter cannot be evaluated. */
export type DecodeResult = DecodedParts | null | string;

/** A worker leaves subject and version null. */
export type DecodedParts = Readonly<Partial<Record<Part, WorkerData>>>;
type WorkerData = DecodedData & { readonly guid?: string | undefined; readonly isRegistryAway?: boolean };

export interface SchemaJob {
  readonly part: Part;
  readonly choice: SchemaChoice;
  readonly file: FileSchema | undefined;
}

/** A registry call that the console makes on behalf of a worker, as the user who submitted the job. */
export type Lookup = {
  [Method in keyof MessageLookup]: { readonly method: Method; readonly parameters: Parameters<MessageLookup[Method]> };
}[keyof MessageLookup];
