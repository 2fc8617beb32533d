/**
 * Builds the response to a request that failed as a whole, like Kafka's `getErrorResponse`. If the API has no top-level error
 * code, the response contains one error for each item of the request. Works for every API, because it uses only the schemas.
 */
import { defaultOf } from '../../../common/protocol/codec/interpret.ts';
import { type ErrorCode, errorMessage } from '../../../common/protocol/error-codes.ts';
import type { Api, Field, Fields } from '../../../common/protocol/schema.ts';
import { includesVersion } from '../../../common/protocol/versions.ts';

type Values = Readonly<Record<string, unknown>>;
type Items = readonly Values[];

const ERROR_CODE = 'errorCode';
/** In the partitions of AddPartitionsToTxn. */
const PARTITION_ERROR_CODE = 'partitionErrorCode';
const ERROR_MESSAGE = 'errorMessage';
/** Fields that show which item of the request an item of the response is about. */
const IDENTITY: ReadonlySet<string> = new Set([
  'name',
  'topic',
  'topicName',
  'topicId',
  'index',
  'partition',
  'partitionIndex',
  'id',
  'feature',
  'user',

  'groupId',
  'memberId',
  'groupInstanceId',
  'transactionalId',
  'producerId',
  'resourceType',
  'resourceName',
  'entity',
]);
/** The schemas have no default for these offsets, which are unknown after an error. */
const UNKNOWN_OFFSETS: ReadonlySet<string> = new Set(['baseOffset', 'lowWatermark']);

/** Lists that can be null, but that Kafka leaves empty after an error: the statuses of a streams group. */
const EMPTY_LISTS: ReadonlySet<string> = new Set(['status']);

const ELECT_LEADERS = 43;
const ALTER_PARTITION_REASSIGNMENTS = 45;
/** Their responses repeat the top-level error in each partition. */
const REPEATING: ReadonlySet<number> = new Set([ELECT_LEADERS, ALTER_PARTITION_REASSIGNMENTS]);

/** For APIs whose request and response group items differently: converts the request to the response's shape. */
const REGROUPED = new Map<number, (request: Values) => Values>([
  // AlterReplicaLogDirs: the request is grouped by directory, the response by topic.
  [
    34,
    ({ dirs }: Values) => ({
      results: ((dirs ?? []) as { readonly topics: Items }[]).flatMap(({ topics }) =>
        topics.map(({ name, partitions }) => ({
          topicName: name,
          partitions: (partitions as number[]).map((partitionIndex) => ({ partitionIndex })),
        })),
      ),
    }),
  ],
  // DescribeLogDirs: the response is grouped by directory, and the request names none.
  [35, () => ({ results: [] })],
  // AlterUserScramCredentials
  [
    51,
    ({ deletions, upsertions }: Values) => {
      const changes = [...((deletions ?? []) as Items), ...((upsertions ?? []) as Items)];
      return { results: [...new Set(changes.map(({ name }) => name))].map((user) => ({ user })) };
    },
  ],
]);

export interface ErrorResponseOptions {
  readonly message?: string;
  /** The items failed, and not the whole request. */
  readonly onlyItems?: boolean;
}

export function errorResponse(
  api: Api,
  version: number,
  request: unknown,
  code: ErrorCode,
  { message = errorMessage(code), onlyItems = false }: ErrorResponseOptions = {},
): Values {
  const regroup = REGROUPED.get(api.key);
  const body = regroup === undefined ? (request as Values) : regroup(request as Values);
  const requestFields = regroup === undefined ? api.request.fields : api.response.fields;
  const builder = new ErrorResponseBuilder(version, code, message);
  return builder.buildWhole(api.response.fields, requestFields, body, {
    onlyItems,
    repeats: onlyItems || REPEATING.has(api.key),
  });
}

class ErrorResponseBuilder {
  readonly #version: number;
  readonly #code: ErrorCode;
  readonly #message: string;

  constructor(version: number, code: ErrorCode, message: string) {
    this.#version = version;
    this.#code = code;
    this.#message = message;
  }

  buildWhole(
    fields: Fields,
    requestFields: Fields,
    request: Values,
    { onlyItems, repeats }: { readonly onlyItems: boolean; readonly repeats: boolean },
  ): Values {
    const hasErrorCode = this.#hasErrorCode(fields);
    const entries = Object.entries(fields).map(([name, field]): [string, unknown] => {
      const isItems = this.#isPresent(field) && this.#containsErrors(field);
      if (isItems && (!hasErrorCode || repeats)) return [name, this.#buildItems(name, field, requestFields, request)];
      if (field.kind === 'array' && EMPTY_LISTS.has(name)) return [name, []];
      const isPartOfError = name === ERROR_CODE || name === ERROR_MESSAGE;
      return [name, isPartOfError && !onlyItems ? this.#valueOf(name, field, hasErrorCode) : this.#emptyValue(field)];
    });
    return Object.fromEntries(entries);
  }

  /** Builds an item of the response from the corresponding item of the request. */
  #buildItem(fields: Fields, requestFields: Fields, request: Values): Values {
    const hasErrorCode = this.#hasErrorCode(fields);
    const entries = Object.entries(fields).map(([name, field]): [string, unknown] => {
      if (!hasErrorCode && this.#isPresent(field) && this.#containsErrors(field)) {
        return [name, this.#buildItems(name, field, requestFields, request)];
      }
      return [name, this.#copy(name, field, requestFields, request) ?? this.#valueOf(name, field, hasErrorCode)];
    });
    return Object.fromEntries(entries);
  }

  /** Builds one item for each item of the request array with the same name, or else of the first array. */
  #buildItems(name: string, field: Field, requestFields: Fields, request: Values): Values[] {
    const arrays = Object.entries(requestFields).filter(([, each]) => each.kind === 'array' && this.#isPresent(each));
    const [requestName, requestField] = arrays.find(([each]) => each === name) ?? arrays[0] ?? [];
    const items = requestName === undefined ? [] : ((request[requestName] ?? []) as readonly unknown[]);
    const { fields = {} } = field.element ?? {};
    const element = requestField?.element;
    if (element?.fields !== undefined) {
      return items.map((item) => this.#buildItem(fields, element.fields!, item as Values));
    }
    // The request contains plain values, such as group ids. In the response they are the first field of a struct.
    const key = Object.keys(fields).find((each) => !isErrorCode(each) && each !== ERROR_MESSAGE)!;
    return items.map((item) => ({ ...this.#buildItem(fields, {}, {}), [key]: item }));
  }

  /** Copies a field that identifies the item, such as a topic name. Undefined if there is nothing to copy. */
  #copy(name: string, field: Field, requestFields: Fields, request: Values): unknown {
    if (!IDENTITY.has(name) || requestFields[name]?.kind !== field.kind) return undefined;
    const value = request[name];
    return value === null && !includesVersion(field.nullable, this.#version) ? undefined : value;
  }

  #valueOf(name: string, field: Field, hasErrorCode: boolean): unknown {
    if (isErrorCode(name)) return this.#isPresent(field) ? this.#code : 0;
    if (name === ERROR_MESSAGE && hasErrorCode && this.#isPresent(field)) return this.#message;
    return UNKNOWN_OFFSETS.has(name) ? -1 : defaultOf(field);
  }

  /** A list or text that can be null is null after an error. */
  #emptyValue(field: Field): unknown {
    const canBeNull = (field.kind === 'array' || field.kind === 'string') && this.#isPresent(field);
    return canBeNull && includesVersion(field.nullable, this.#version) ? null : defaultOf(field);
  }

  #hasErrorCode(fields: Fields): boolean {
    return this.#isPresent(fields[ERROR_CODE]) || this.#isPresent(fields[PARTITION_ERROR_CODE]);
  }

  #isPresent(field: Field | undefined): boolean {
    return field !== undefined && includesVersion(field.versions, this.#version);
  }

  #containsErrors(field: Field): boolean {
    const fields = field.element?.fields;
    if (field.kind !== 'array' || fields === undefined) return false;
    return Object.entries(fields).some(
      ([name, each]) => this.#isPresent(each) && (isErrorCode(name) || this.#containsErrors(each)),
    );
  }
}

function isErrorCode(name: string): boolean {
  return name === ERROR_CODE || name === PARTITION_ERROR_CODE;
}
