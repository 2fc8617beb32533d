/** The interface to a bucket, or to a directory that is used as one. */
import { SluiceError, type SluiceErrorDetails } from '../../common/base/errors.ts';
import type { FileHandle } from '../../common/base/files/file-system.ts';

/**
 * Keys are relative to the store's URL. Every method rejects with a `SluiceError`: an `ObjectStoreErrorCode`, or
 * ABORTED as soon as its signal is aborted or the store is closed. After that, it no longer uses the caller's buffers
 * and starts no new access to the caller's file. Errors from the caller's own file pass through unchanged.
 *
 * A failed `put` or `delete` may have taken effect, or may still do so later. Writes are never conditional, so never
 * reuse a key for different content.
 */
export interface ObjectStore {
  /** The URL, for use in messages. */
  readonly location: string;
  /**
   * Resolves when the whole object is durable and the store has verified its content. Readers never see a partial
   * object.
   */
  put(key: string, content: Uint8Array | FileRange, options?: PutOptions): Promise<void>;
  /** Reads the whole object. Rejects with OBJECT_DAMAGED if it is larger than `maxBytes`. */
  get(key: string, maxBytes: number, signal?: AbortSignal): Promise<Buffer>;
  /**
   * Reads exactly this range, without verifying the bytes. Rejects with OBJECT_DAMAGED if the object is too short. The
   * store may fill and return `memory`, which must be as long as the range, and may still write to it after a failure.
   */
  read(key: string, range: ByteRange, signal?: AbortSignal, memory?: Buffer): Promise<Buffer>;
  /** Like `read`, but streams the bytes to `target.file`, starting at `target.position`. Does not fsync. */
  download(key: string, range: ByteRange, target: FilePosition, signal?: AbortSignal): Promise<void>;
  /** Resolves to undefined if the store reports that the object does not exist. */
  head(key: string, signal?: AbortSignal): Promise<ObjectInfo | undefined>;
  /** One page of the keys that start with `prefix`, in ascending order. `listObjects` reads all pages. */
  list(prefix: string, options?: ListOptions): Promise<ObjectPage>;
  /** Does nothing if the object is absent. */
  delete(key: string, signal?: AbortSignal): Promise<void>;
  /**
   * Lists the incomplete uploads under `prefix`, including those in progress. They consume storage until they are
   * aborted.
   */
  listUploads(prefix: string, signal?: AbortSignal): Promise<UnfinishedUpload[]>;
  /** Does nothing if the upload is absent. */
  abortUpload(upload: UnfinishedUpload, signal?: AbortSignal): Promise<void>;
  /** Aborts all operations and closes the connections. It does not wait for the store. */
  close(): void;
}

export interface ByteRange {
  readonly position: number;
  readonly length: number;
}

export interface FilePosition {
  readonly file: FileHandle;
  readonly position: number;
}

/** The caller must keep the file open and the range unchanged until `put` has settled. */
export type FileRange = FilePosition & ByteRange;

export interface PutOptions {
  readonly signal?: AbortSignal | undefined;
  /** Awaited with the size of each chunk of a file before it is sent, so that the caller can limit throughput. */
  readonly throttle?: ((bytes: number) => Promise<void> | void) | undefined;
}

export interface ObjectInfo {
  readonly key: string;
  readonly size: number;
  /** According to the store's clock. */
  readonly modifiedMs: number;
  /** Set by `head` if the store keeps deleted objects as noncurrent versions. */
  readonly isVersioned?: true;
  /** Set by `head` if a lifecycle rule of the bucket will delete the object. */
  readonly expiry?: { readonly atMs: number; readonly rule: string };
}

export interface ListOptions {
  /** The `next` of the previous page. */
  readonly page?: string | undefined;
  /** Whether to group keys that have a `/` after the prefix into `folders`, like S3's delimiter. */
  readonly folders?: boolean;
  readonly signal?: AbortSignal | undefined;
}

export interface ObjectPage {
  readonly objects: readonly ObjectInfo[];
  /** Each includes the prefix and ends with `/`. */
  readonly folders: readonly string[];
  /** Undefined on the last page. An earlier page may be empty. */
  readonly next: string | undefined;
}

export interface UnfinishedUpload {
  readonly key: string;
  readonly uploadId: string;
  /** According to the store's clock. */
  readonly startedMs: number;
}

export const MAX_PAGE_KEYS = 1000;
/** The maximum number of uploads that `listUploads` returns. */
export const MAX_LISTED_UPLOADS = 10_000;

/**
 * - OBJECT_NOT_FOUND: the store is working, and reports that the object does not exist.
 * - OBJECT_DAMAGED: the object does not have the expected size.
 * - OBJECT_STORE_UNAVAILABLE: the failure may be transient.
 * - OBJECT_STORE_MISCONFIGURED: the failure persists until an operator applies the remedy.
 */
export type ObjectStoreErrorCode =
  'OBJECT_DAMAGED' | 'OBJECT_NOT_FOUND' | 'OBJECT_STORE_MISCONFIGURED' | 'OBJECT_STORE_UNAVAILABLE';

export function isObjectNotFound(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'OBJECT_NOT_FOUND';
}

export function objectNotFound(location: string, key: string): SluiceError {
  return new SluiceError('OBJECT_NOT_FOUND', `object ${key} does not exist in ${location}`);
}

export function objectTooShort(location: string, key: string, { position, length }: ByteRange): SluiceError {
  return new SluiceError('OBJECT_DAMAGED', `the object ${key} in ${location} ends before byte ${position + length}`);
}

export function objectTooLarge(location: string, key: string, maxBytes: number): SluiceError {
  return new SluiceError('OBJECT_DAMAGED', `the object ${key} in ${location} is larger than ${maxBytes} bytes`);
}

export const EXPIRY_REMEDY =
  'Remove the rule, or restrict it to other prefixes or to noncurrent versions. Brokers delete objects according to retention.ms.';

/** Undefined unless a lifecycle rule will delete the object. */
export function describeExpiry(location: string, object: ObjectInfo | undefined): string | undefined {
  if (object?.expiry === undefined) return undefined;
  const day = new Date(object.expiry.atMs).toISOString().slice(0, 10);
  return `the lifecycle rule "${object.expiry.rule}" deletes objects in ${location}, such as ${object.key} on ${day}`;
}

export function storeUnavailable(message: string, details: SluiceErrorDetails = {}): SluiceError {
  return new SluiceError('OBJECT_STORE_UNAVAILABLE', message, { ...details, retriable: true });
}

export function storeMisconfigured(message: string, remedy: string, cause?: unknown): SluiceError {
  return new SluiceError('OBJECT_STORE_MISCONFIGURED', message, { remedy, cause });
}

/** All objects whose keys start with `prefix`, in ascending order. */
export async function* listObjects(
  store: ObjectStore,
  prefix: string,
  signal?: AbortSignal,
): AsyncGenerator<ObjectInfo> {
  let page: string | undefined;
  do {
    const { objects, next } = await store.list(prefix, { page, signal });
    yield* objects;
    page = next;
  } while (page !== undefined);
}

/** The common prefixes directly under `prefix`. Each includes the prefix and ends with `/`. */
export async function* listFolders(store: ObjectStore, prefix: string, signal?: AbortSignal): AsyncGenerator<string> {
  let page: string | undefined;
  do {
    const { folders, next } = await store.list(prefix, { page, folders: true, signal });
    yield* folders;
    page = next;
  } while (page !== undefined);
}
