/** Encodes the JSON input of `produce` with a schema. */
import { isUtf8 } from 'node:buffer';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { PartEncoder } from '../../../../client/schemas/record-encoder.ts';
import { isNotFound } from '../../../../client/schemas/registry-errors.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { visibleLines } from '../../../../common/base/text/visible-text.ts';
import type { CellTypes } from '../../../inspect/record-text/csv-header.ts';
import { checkJsonSize } from '../../../inspect/record-text/input-limits.ts';
import { rejectUncheckedPatterns } from '../../../inspect/record-text/unchecked-patterns.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { requireRegistry } from '../../connection/open-registry.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { readSchemaFiles } from '../../input/schema-files.ts';
import { printMessage } from '../../output/output.ts';
import { parseVersion } from '../schemas/versions.ts';
import { cellTypes } from './cell-types.ts';

export interface EncodingOptions extends RegistryFlags {
  readonly schema?: string;
  readonly keySchema?: string;
  readonly schemaFile: readonly string[];
  readonly keySchemaFile: readonly string[];
  readonly message?: string;
  readonly keyMessage?: string;
  readonly framing?: 'prefix' | 'header';
}

type Part = 'key' | 'value';

interface Encoding {
  /** Throws SERIALIZATION_FAILED. */
  readonly encode: (record: ProducerRecord) => ProducerRecord;
  readonly types: CellTypes;
}

export async function openEncoding(cluster: Cluster, topic: string, options: EncodingOptions): Promise<Encoding> {
  const encoders = {
    key: await openPart('key', cluster, topic, options),
    value: await openPart('value', cluster, topic, options),
  };
  const encode = (record: ProducerRecord): ProducerRecord => {
    const encoded = { ...record };
    for (const part of ['key', 'value'] as const) {
      const [encoder, content] = [encoders[part], record[part]];
      if (encoder === undefined || content === null || content === undefined) continue;
      encoded[part] = encodePart(encoder, part, content);
      encoded.headers = encoder.headers(encoded.headers);
    }
    return encoded;
  };
  return { encode, types: cellTypes(encoders.key, encoders.value) };
}

/** Undefined if the options name no schema for this part. */
export async function openPart(
  part: Part,
  cluster: Cluster,
  topic: string,
  options: EncodingOptions,
): Promise<PartEncoder | undefined> {
  const encoder = await openEncoder(part, cluster, topic, options);
  if (encoder === undefined) return undefined;
  rejectUncheckedPatterns(encoder.schema);
  for (const line of encoder.schema.warnings()) printMessage(visibleLines(`warning: ${line}`));
  return encoder;
}

async function openEncoder(
  part: Part,
  cluster: Cluster,
  topic: string,
  options: EncodingOptions,
): Promise<PartEncoder | undefined> {
  const [flag, choice, paths, message] =
    part === 'key'
      ? (['--key-schema', options.keySchema, options.keySchemaFile, options.keyMessage] as const)
      : (['--schema', options.schema, options.schemaFile, options.message] as const);
  if (paths.length > 0) return PartEncoder.open(part, { files: await readSchemaFiles(`${flag}-file`, paths), message });
  if (choice === undefined) return undefined;
  const [, subject, version] = /^(?:(.+):)?(\d+|latest)$/s.exec(choice) ?? [choice, choice];
  const isId = subject === 'id' && version !== undefined;
  return PartEncoder.open(part, {
    ...(isId ? { id: wholeNumber(flag, version, 1) } : { version: parseVersion(version, flag) }),
    subject: subject === undefined || isId ? `${topic}-${part}` : subject,
    lookup: await requireRegistry(cluster, options),
    framing: options.framing,
    message,
  }).catch((cause: unknown) => {
    if (!isNotFound(cause)) throw cause;
    const remedy = `${flag} must refer to a schema in the registry. See sluice schemas list, or add one with sluice schemas register.`;
    throw new SluiceError('SCHEMA_NOT_FOUND', messageOf(cause), { cause, remedy });
  });
}

function encodePart(encoder: PartEncoder, part: Part, content: Uint8Array | string): Buffer {
  if (typeof content !== 'string' && !isUtf8(content)) {
    const remedy =
      'Specify the encoding, as in --encoding windows-1252. Records that are already encoded need no schema.';
    throw new SluiceError('SERIALIZATION_FAILED', `the ${part} is not JSON in UTF-8`, { remedy });
  }
  const text = typeof content === 'string' ? content : Buffer.from(content).toString();
  checkJsonSize(text);
  try {
    return encoder.encodeText(text.replace(/^\ufeff/, ''));
  } catch (cause) {
    if (!(cause instanceof SluiceError)) throw cause;
    if (text.includes('\0')) {
      const remedy = 'For UTF-16 without a byte-order mark, add --encoding utf-16le or --encoding utf-16be.';
      throw new SluiceError(cause.code, `the ${part} contains NUL bytes, so it is not JSON`, { cause, remedy });
    }
    const asString = /^\s*[[{"]/.test(text) ? undefined : encodedAsString(encoder, text);
    if (asString !== undefined) return asString;
    const remedy = /[[{,]\s*$/.test(text) ? 'Write each record on one line, as jq -c does.' : cause.remedy;
    throw new SluiceError(cause.code, `the ${part}: ${cause.message}`, { cause, remedy });
  }
}

/** Keys are often strings, and users type those without quotes. */
function encodedAsString(encoder: PartEncoder, text: string): Buffer | undefined {
  try {
    return encoder.encodeText(JSON.stringify(text));
  } catch {
    return undefined;
  }
}
