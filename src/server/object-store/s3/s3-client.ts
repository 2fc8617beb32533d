/** Sends requests to one bucket. Resolves its address, signs each attempt, and retries. */
import type { Clock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { HttpResponse } from '../../../common/base/http-client/http-client.ts';
import type { Random } from '../../../common/base/random.ts';
import { retry } from '../../../common/base/scheduling/retry.ts';
import { AwsSettings, awsHost, type Environment, type HostVariant } from '../credentials/aws-settings.ts';
import { CredentialCache } from '../credentials/credential-cache.ts';
import { findCredentials } from '../credentials/find-credentials.ts';
import { type Credentials, signRequest } from '../credentials/sign-request.ts';
import { HttpConnections, parseHttpUrl, type StoreRequest } from '../http-exchange.ts';
import { storeMisconfigured } from '../object-store.ts';
import type { WriteSettings } from './object-headers.ts';
import { type Action, errorCodeOf, expectedRegion, failureOf, isRegion, rejectsCredentials } from './s3-errors.ts';

export interface S3Options extends WriteSettings {
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly pathStyle?: boolean | undefined;
  readonly credentials?: Credentials | undefined;
  readonly maxAttempts?: number;
  readonly stallTimeoutMs?: number;
  readonly env: Environment;
  readonly clock: Clock;
  readonly random: Random;
}

export interface S3Request extends Pick<StoreRequest, 'method' | 'headers' | 'body' | 'receive' | 'signal'> {
  readonly action: Action;
  /** Includes the store's prefix. Undefined for a bucket-level request. */
  readonly key?: string;
  /** Undefined values are omitted. */
  readonly query?: Readonly<Record<string, string | undefined>>;
  /** Whether an error response is returned instead of thrown. */
  readonly accepts?: (status: number, code: string) => boolean;
}

export interface BucketAddress {
  readonly bucket: string;
  readonly region: string;
  readonly endpoint: URL | undefined;
  readonly pathStyle: boolean | undefined;
  readonly variant?: HostVariant;
}

interface Session {
  address: BucketAddress;
  /** True if no region is configured, in which case the client adopts the region that the store reports. */
  readonly learnsRegion: boolean;
  /**
   * Send `Expect: 100-continue`. Set after a connection fails during a large body: a store that rejects a request may
   * close the connection before it has read the body, which hides its response.
   */
  asksFirst: boolean;
  readonly connections: HttpConnections;
  readonly credentials: CredentialCache;
}

const DEFAULT_REGION = 'us-east-1';
const DEFAULT_MAX_ATTEMPTS = 5;
const DEFAULT_STALL_TIMEOUT_MS = 30_000;
const LARGE_BODY_BYTES = 64 * 1024;
const BACKOFF = { firstMs: 100, maxMs: 5000 };

export class S3Client {
  readonly #bucket: string;
  readonly #options: S3Options;
  readonly #closed = new AbortController();
  #session: Session | undefined;

  constructor(bucket: string, options: S3Options) {
    this.#bucket = bucket;
    this.#options = options;
  }

  /** Aborted when the client closes. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The store's address, for use in messages. */
  get origin(): string {
    return objectUrl(this.#open().address).origin;
  }

  send(request: S3Request): Promise<HttpResponse> {
    return this.retry(request.signal, () => this.sendOnce(request));
  }

  /** Retries `attempt` as long as it fails with a retriable error. */
  retry<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    const { clock, random, maxAttempts = DEFAULT_MAX_ATTEMPTS } = this.#options;
    const shouldRetry = (error: unknown) => error instanceof SluiceError && error.retriable;
    return retry({ clock, random, backoff: BACKOFF, maxAttempts, shouldRetry, signals: [signal] }, attempt);
  }

  /** Resends the request only if the store redirects to another region or rejects the credentials. */
  async sendOnce(request: S3Request, isCorrected = false): Promise<HttpResponse> {
    const { clock, stallTimeoutMs = DEFAULT_STALL_TIMEOUT_MS } = this.#options;
    const { action, method, key, query } = request;
    const session = this.#open();
    const { bucket, region } = session.address;
    const url = objectUrl(session.address, key, query);
    const credentials = await session.credentials.get();
    const unsigned = { service: 's3', region, method, url, headers: request.headers ?? {} } as const;
    const headers = await signRequest(unsigned, credentials, clock.wallMs()).catch(() => {
      // Drop the library's message, which would quote the credentials.
      throw storeMisconfigured(
        'cannot sign a request with these credentials',
        'Remove any line breaks or other invalid characters from the credentials.',
      );
    });
    const isLarge = (request.body?.length ?? 0) > LARGE_BODY_BYTES;
    const asksFirst = isLarge && session.asksFirst;
    const response = await session.connections
      .exchange({ ...request, url, headers, asksFirst, stallTimeoutMs })
      .catch((error: unknown) => {
        if (isLarge && !request.signal.aborted) session.asksFirst = true;
        throw error;
      });
    if (asksFirst && response.status < 300) session.asksFirst = false;
    // CompleteMultipartUpload can fail after a 200 status has been sent.
    if (response.status < 300 && !response.text.includes('<Error>')) return response;
    const rightRegion = session.learnsRegion ? expectedRegion(response, region) : undefined;
    if (rightRegion !== undefined) session.address = { ...session.address, region: rightRegion };
    const isRejected = rejectsCredentials(response);
    if (isRejected) session.credentials.forget(credentials);
    if (!isCorrected && (rightRegion !== undefined || isRejected)) return this.sendOnce(request, true);
    if (request.accepts?.(response.status, errorCodeOf(response))) return response;
    const subject = `s3://${bucket}/${key ?? query?.prefix ?? ''}`;
    throw failureOf(response, { action, subject, bucket, region, origin: url.origin, nowMs: clock.wallMs() });
  }

  close(): void {
    this.#closed.abort(new SluiceError('ABORTED', 'the object store is closed'));
    this.#session?.connections.close();
  }

  #open(): Session {
    if (this.#session !== undefined) return this.#session;
    const { env, clock, pathStyle, credentials } = this.#options;
    const settings = new AwsSettings(env);
    const configured = this.#options.region || settings.region;
    const region = configured ?? DEFAULT_REGION;
    if (!isRegion(region))
      throw storeMisconfigured(`${region} is not a valid region name`, 'Use a name such as eu-west-1.');
    const text = this.#options.endpoint || settings.endpoint('S3');
    const endpoint = text === undefined ? undefined : parseHttpUrl(text, 'the object store endpoint');
    const style = settings.profile().get('s3.addressing_style') ?? 'auto';
    const connections = new HttpConnections(clock, env, settings.authorities);
    const find = async (): Promise<Credentials> =>
      credentials ??
      findCredentials({ settings: new AwsSettings(env), region, connections, clock, signal: this.closed });
    this.#session = {
      address: {
        bucket: this.#bucket,
        region,
        endpoint,
        pathStyle: pathStyle ?? (style === 'auto' ? undefined : style === 'path'),
        variant: settings.hostVariant,
      },
      asksFirst: false,
      learnsRegion: configured === undefined,
      connections,
      credentials: new CredentialCache(find, clock),
    };
    return this.#session;
  }
}

/**
 * By default, virtual-hosted addressing is used only at AWS, and only if the AWS certificate covers the resulting host
 * name.
 */
export function objectUrl(
  { bucket, region, endpoint, pathStyle, variant }: BucketAddress,
  key?: string,
  query: S3Request['query'] = {},
): URL {
  const { protocol, host, hostname, pathname } = endpoint ?? new URL(`https://${awsHost('s3', region, variant)}`);
  const labels = protocol === 'http:' ? bucket.split('.') : [bucket];
  const canBeHost =
    labels.every((label) => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(label)) && !/^[\d.]+$|^\[/.test(hostname);
  const isInPath = !canBeHost || (pathStyle ?? endpoint !== undefined);
  const names = [...(isInPath ? [bucket] : []), ...(key?.split('/') ?? [])];
  const path = `${pathname.replace(/\/$/, '')}/${names.map(encode).join('/')}`;
  const parameters = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encode(value)}`,
  );
  return new URL(
    `${protocol}//${isInPath ? '' : `${bucket}.`}${host}${path}${parameters.length > 0 ? '?' : ''}${parameters.join('&')}`,
  );
}

/**
 * Encodes exactly the characters that the signature encodes, so that every store derives the same canonical request.
 */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
