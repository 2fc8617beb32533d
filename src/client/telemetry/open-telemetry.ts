/**
 * Access to the application's OpenTelemetry setup. Every copy of `@opentelemetry/api` 1.x registers the tracer
 * provider, context manager and propagator on one global object, so the client can use them without a dependency.
 */

import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import { sanitizeError } from '../base/sanitize-error.ts';
import { SOFTWARE } from '../cluster/api-versions.ts';

export type Attributes = Record<string, string | number | boolean | undefined>;

export interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

export interface Span {
  spanContext(): object;
  setAttributes(attributes: Attributes): void;
  setStatus(status: { readonly code: number; readonly message: string }): void;
  recordException(error: Error | string): void;
  end(): void;
}

export interface SpanOptions {
  readonly kind: number;
  readonly attributes: Attributes;
  readonly links?: readonly { readonly context: object }[];
}

export interface Header {
  readonly key: string;
  readonly value: Uint8Array | string | null;
}

interface Tracer {
  startSpan(name: string, options: SpanOptions, context: Context): Span;
}

interface Registry {
  readonly trace?: { getTracer(name: string, version: string): Tracer };
  readonly context?: { active(): Context; with<T>(context: Context, run: () => T): T };
  readonly propagation?: {
    inject(context: Context, carrier: Header[], setter: typeof HEADER_ACCESS): void;
    extract(context: Context, carrier: readonly Header[], getter: typeof HEADER_ACCESS): Context;
  };
}

export const SPAN_KIND = { producer: 3, consumer: 4 } as const;

const REGISTRY = Symbol.for('opentelemetry.js.api.1');
const SPAN_KEY = Symbol.for('OpenTelemetry Context Key SPAN');
const ERROR_STATUS = 2;
/** The size limit of `baggage`, the largest of the W3C trace headers. */
const MAX_HEADER_BYTES = 8192;

const HEADER_ACCESS = {
  set: (headers: Header[], key: string, value: string): void => void headers.push({ key, value }),
  keys: (headers: readonly Header[]): string[] => headers.map(({ key }) => key),
  get: (headers: readonly Header[], name: string): string | undefined => {
    const value = headers.findLast(({ key }) => key === name)?.value ?? undefined;
    return value === undefined || value.length > MAX_HEADER_BYTES ? undefined : Buffer.from(value).toString();
  },
};

function contextOf(values: ReadonlyMap<symbol, unknown>): Context {
  return {
    getValue: (key) => values.get(key),
    setValue: (key, value) => contextOf(new Map(values).set(key, value)),
    deleteValue: (key) => contextOf(new Map([...values].filter(([each]) => each !== key))),
  };
}

export const ROOT_CONTEXT: Context = contextOf(new Map());

export class OpenTelemetry {
  readonly #registry: Registry;
  readonly #tracer: Tracer;

  /** Undefined if the application has not registered a tracer provider. */
  static find(): OpenTelemetry | undefined {
    const registry = (globalThis as { [REGISTRY]?: Registry })[REGISTRY];
    const tracer = registry?.trace?.getTracer(SOFTWARE.clientSoftwareName, SOFTWARE.clientSoftwareVersion);
    return registry === undefined || tracer === undefined ? undefined : new OpenTelemetry(registry, tracer);
  }

  private constructor(registry: Registry, tracer: Tracer) {
    this.#registry = registry;
    this.#tracer = tracer;
  }

  get activeContext(): Context {
    return this.#registry.context?.active() ?? ROOT_CONTEXT;
  }

  /** Returns the span and the context for its children. */
  startSpan(name: string, options: SpanOptions, parent: Context): { span: Span; context: Context } {
    const span = this.#tracer.startSpan(name, options, parent);
    return { span, context: parent.setValue(SPAN_KEY, span) };
  }

  runIn<T>(context: Context, run: () => T): T {
    return this.#registry.context === undefined ? run() : this.#registry.context.with(context, run);
  }

  /** Returns a copy of the headers with the context injected, replacing any context that a forwarded record carries. */
  inject(context: Context, headers: readonly Header[]): readonly Header[] {
    const added: Header[] = [];
    this.#registry.propagation?.inject(context, added, HEADER_ACCESS);
    return [...headers.filter((header) => !added.some(({ key }) => key === header?.key)), ...added];
  }

  /** The context in which a record was sent. */
  extract(headers: readonly Header[]): Context {
    return this.#registry.propagation?.extract(ROOT_CONTEXT, headers, HEADER_ACCESS) ?? ROOT_CONTEXT;
  }
}

/** A link to the span of the context, if it has one. */
export function linksTo(context: Context): { readonly context: object }[] {
  const span = context.getValue(SPAN_KEY) as Span | undefined;
  return span === undefined ? [] : [{ context: span.spanContext() }];
}

export function markFailed(span: Span, error: unknown): void {
  const type = error instanceof SluiceError ? error.code : error instanceof Error ? error.name : '_OTHER';
  span.setAttributes({ 'error.type': type });
  const message = hideSecrets(messageOf(error));
  span.setStatus({ code: ERROR_STATUS, message });
  span.recordException(error instanceof Error ? (sanitizeError(error) as Error) : message);
}

/** The attributes that OpenTelemetry's messaging conventions require on every span. */
export function messagingAttributes(operation: 'send' | 'process', topic: string, clientId?: string): Attributes {
  return {
    'messaging.system': 'kafka',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': topic,
    'messaging.client.id': clientId,
  };
}
