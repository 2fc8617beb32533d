/** The keys and values that `dead-letters` prints: decoded as in `consume`, or else their first bytes. */
import { isUtf8 } from 'node:buffer';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { readAt } from '../../../../client/queue/admin/dead-letter-log.ts';
import type { DeadLetterList, ListedDeadLetter } from '../../../../client/queue/admin/dead-letters.ts';
import { MAX_PREVIEW_BYTES } from '../../../../client/queue/admin/limits.ts';
import type { DecodedPart } from '../../../../client/schemas/record-decoder.ts';
import type { UnpackedRecord } from '../../output/record-unpack.ts';
import { type DecodedOutput, Decoding, type DecodingOptions } from '../consume/decoding.ts';

/** Replaces the list's preview of a key or value, which is UTF-8 text. */
export type Content = { readonly json: string } | { readonly base64: string };
export type Contents = Partial<Record<'key' | 'value', Content>>;

export type ContentOptions = Omit<DecodingOptions, 'invertMatch'>;

/** Reads the records again, one at a time, because a list holds only previews. */
export async function readContents(
  cluster: Cluster,
  { topic, letters }: DeadLetterList,
  options: ContentOptions,
): Promise<Map<ListedDeadLetter, Contents>> {
  const output = decodedOutput(options);
  const decoding = await Decoding.open({ ...options, invertMatch: false }, output);
  decoding.connect(cluster);
  const contents = new Map<ListedDeadLetter, Contents>();
  for (const [partition, own] of Map.groupBy(letters, (letter) => letter.partition)) {
    const byOffset = new Map(own.map((letter) => [Number(letter.offset), letter]));
    for await (const record of readAt(cluster, { topic, partition, start: 0, end: Infinity }, [...byOffset.keys()])) {
      const letter = byOffset.get(record.offset)!;
      // A dead letter has the schema of its source topic.
      const original = { ...record, ...letter.source, offset: Number(letter.source.offset) };
      const { decoded }: Pick<UnpackedRecord, 'decoded'> = (await decoding.apply(original)) ?? {};
      contents.set(letter, {
        key: contentOf(record.key, decoded?.key),
        value: contentOf(record.value, decoded?.value),
      });
    }
  }
  return contents;
}

/** A table is always for reading. JSON gets the stored bytes by default, so that it does not depend on a reachable registry. */
function decodedOutput({ decode, json, registry, schemaFile, keySchemaFile }: ContentOptions): DecodedOutput {
  if (decode === false) return 'off';
  if (decode || registry !== undefined || schemaFile.length + keySchemaFile.length > 0) return 'asked';
  return json ? 'off' : 'offered';
}

function contentOf(bytes: Buffer | null, part: DecodedPart | undefined): Content | undefined {
  if (part?.kind === 'decoded') return { json: part.json };
  return bytes === null || isUtf8(bytes) ? undefined : { base64: bytes.toString('base64', 0, MAX_PREVIEW_BYTES) };
}

export function asText(content: Content | undefined, preview: string | null): string | null {
  if (content === undefined) return preview;
  return 'json' in content ? content.json : `base64:${content.base64}`;
}

/** Numbers keep their digits. */
export function asJson(content: Content | undefined, preview: string | null): unknown {
  if (content === undefined || !('json' in content)) return content ?? preview;
  return JSON.parse(content.json, (_name, value, context?: { readonly source?: string }) =>
    typeof value === 'number' ? JSON.rawJSON(context!.source!) : value,
  );
}
