import { type Clock, systemClock, unmovedClock } from '../../common/base/clock.ts';
import { type Random, systemRandom } from '../../common/base/random.ts';
import type { Credentials } from './credentials/sign-request.ts';
import { DirectoryObjectStore } from './directory-object-store.ts';
import type { ObjectStore } from './object-store.ts';
import type { WriteSettings } from './s3/object-headers.ts';
import { S3ObjectStore } from './s3/s3-object-store.ts';
import { parseStoreUrl } from './store-url.ts';

export interface ObjectStoreOptions extends WriteSettings {
  /** The URL of a store other than AWS's. Default: as for AWS's tools. */
  readonly endpoint?: string | undefined;
  /** Default: as for AWS's tools. */
  readonly region?: string | undefined;
  /** Whether the bucket's name is in the path and not in the host name. Default: only with an endpoint. */
  readonly pathStyle?: boolean | undefined;
  /** Default: found as by AWS's tools. */
  readonly credentials?: Credentials | undefined;
  /** Where the variables of AWS's tools are read. Default: the environment of the process. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /**
   * Whether the caller knows of objects in this store. An empty directory is then taken for a missing mount, and nothing
   * is written to it.
   */
  readonly hasObjects?: () => boolean;
  /** For a test of a directory. The file that marks it as a store would hide a missing mount from the brokers. */
  readonly leavesNoMarker?: boolean;
  /** How often a request to a bucket is sent before its failure is reported. Default 5. */
  readonly maxAttempts?: number;
  /** How long a request to a bucket may make no progress. Default 30,000. */
  readonly stallTimeoutMs?: number;
  /** The caller is a thread that does nothing but transfers. It then writes to a directory itself, with its own priority. */
  readonly mayBlock?: boolean;
  readonly clock?: Clock;
  readonly random?: Random;
}

/** Does no I/O, so a store in trouble delays no start. Throws OBJECT_STORE_MISCONFIGURED for a malformed URL or setting. */
export function openObjectStore(url: string, options: ObjectStoreOptions = {}): ObjectStore {
  const parsed = parseStoreUrl(url);
  const { env = process.env, random = systemRandom } = options;
  const clock = unmovedClock(options.clock ?? systemClock);
  if (parsed.kind === 'file') return new DirectoryObjectStore(url, parsed, { ...options, random });
  return new S3ObjectStore(url, parsed, { ...options, env, clock, random });
}
