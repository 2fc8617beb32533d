/** Reads and changes everything that a node has stored, piece by piece, without the node's help. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { RESOURCE_TYPE } from '../../../src/server/metadata/config-resource.ts';
import { emptyImage, type MetadataImage } from '../../../src/server/metadata/image.ts';
import { applyRecords } from '../../../src/server/metadata/image-builder.ts';
import { recordsOf } from '../../../src/server/metadata/image-records.ts';
import { encodeSnapshot, snapshotFileName } from '../../../src/server/metadata/quorums/snapshot-file.ts';
import { type MetadataRecord, newRecord } from '../../../src/server/metadata/records.ts';
import type { SLUICE_STATE } from '../../../src/server/state/sluice-state.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { readMetadataLog } from '../../../src/tools/repair/read-metadata-log.ts';

export type Place = keyof typeof SLUICE_STATE;

export interface Piece {
  readonly place: Place;
  readonly name: string;
  /** The topic or group of a config, and the topic of coordinator epochs. */
  readonly of?: string;
  readonly value: string;
  readonly modifiedMs?: number;
}

export const FOLDERS = { file: 'data', object: 'bucket', machine: 'machine' } as const;
const CONFIG_PLACES = new Map<number, Place>([
  [RESOURCE_TYPE.TOPIC, 'topicConfig'],
  [RESOURCE_TYPE.GROUP, 'groupConfig'],
  [RESOURCE_TYPE.BROKER, 'brokerConfig'],
]);
const PROPERTIES = 'data/meta.properties';
const METADATA_LOG = 'data/__cluster_metadata-0';
const EPOCHS = 'coordinator epochs';

export const keyOf = ({ place, name, of = '' }: Piece): string => `${place} ${name} ${of}`;
const isFile = (place: Place): place is keyof typeof FOLDERS => place in FOLDERS;

/** A running node passes its `image`, because its log may be half written. */
export function readPieces(home: string, image = storedImage(home)): Piece[] {
  const files = Object.entries(FOLDERS).flatMap(([place, folder]) =>
    readdirSync(join(home, folder), { recursive: true, encoding: 'utf8' }).flatMap((name) => {
      const path = join(home, folder, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      if (!stat?.isFile() || !existsSync(path)) return [];
      // Only the size of filler matters.
      const value = stat.size >= 2 ** 20 && !name.includes('/') ? '\0'.repeat(stat.size) : readFileSync(path, 'latin1');
      return { place: place as Place, name, value, modifiedMs: stat.mtimeMs };
    }),
  );
  return [...files, ...propertiesOf(home), ...Array.from(recordsOf(image)).flatMap(piecesOf)];
}

function storedImage(home: string): MetadataImage {
  return readMetadataLog(join(home, METADATA_LOG), disk)!.image;
}

function propertiesOf(home: string): Piece[] {
  const lines = readFileSync(join(home, PROPERTIES), 'latin1').split(/(?<!\\)\n/);
  return lines
    .filter((line) => line.includes('='))
    .map((line) => ({ place: 'property', name: line.split('=')[0]!, value: line.slice(line.indexOf('=') + 1) }));
}

function piecesOf({ kind, value }: MetadataRecord): Piece[] {
  if (kind === 'registerBroker') return value.features.map(({ name }) => ({ place: 'metadata', name, value: '' }));
  if (kind === 'featureLevel') return [{ place: 'metadata', name: value.name, value: '' }];
  if (kind === 'topic' && value.coordinatorEpochs !== '')
    return [{ place: 'metadata', name: EPOCHS, of: value.name, value: value.coordinatorEpochs }];
  if (kind !== 'config') return [];
  const place = CONFIG_PLACES.get(value.resourceType)!;
  return [{ place, name: value.name, of: value.resourceName, value: value.value! }];
}

/** The node must be stopped. */
export async function changePieces(home: string, removed: readonly Piece[], added: readonly Piece[]): Promise<void> {
  for (const { place, name } of removed) if (isFile(place)) rmSync(join(home, FOLDERS[place], name));
  for (const { place, name, value, modifiedMs = Date.now() } of added) {
    if (!isFile(place)) continue;
    const path = join(home, FOLDERS[place], name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, value, 'latin1');
    utimesSync(path, new Date(modifiedMs), new Date(modifiedMs));
  }
  const gone = new Set([...removed, ...added].map(keyOf));
  const places = [...removed, ...added].map(({ place }) => place);
  if (places.includes('property')) {
    const properties = [...propertiesOf(home).filter((each) => !gone.has(keyOf(each))), ...added];
    writeFileSync(join(home, PROPERTIES), properties.map(({ name, value }) => `${name}=${value}\n`).join(''), 'latin1');
  } else if (!places.every(isFile)) await changeMetadata(home, gone, added);
}

/** Writes a snapshot at the end of the log, as Kafka does when it drops a config. */
async function changeMetadata(home: string, gone: ReadonlySet<string>, added: readonly Piece[]): Promise<void> {
  const { image, endOffset: offset, endEpoch: epoch } = readMetadataLog(join(home, METADATA_LOG), disk)!;
  const isGone = (record: MetadataRecord): boolean => piecesOf(record).some((each) => gone.has(keyOf(each)));
  const records = Array.from(recordsOf(image)).flatMap((record): MetadataRecord[] => {
    if (!isGone(record)) return [record];
    if (record.kind === 'topic') return [newRecord('topic', { ...record.value, coordinatorEpochs: '' })];
    if (record.kind !== 'registerBroker') return [];
    const features = record.value.features.filter(({ name }) => !gone.has(`metadata ${name} `));
    return [newRecord('registerBroker', { ...record.value, features })];
  });
  for (const { place, name, of: resourceName = '', value } of added) {
    const [resourceType] = [...CONFIG_PLACES].find(([, each]) => each === place)!;
    records.push(newRecord('config', { resourceType, resourceName, name, value }));
  }
  const changed = applyRecords(emptyImage(image.clusterId), records, offset - 1, epoch).image;
  const times = { nowMs: Date.now(), lastContainedMs: Date.now() };
  const snapshot = await encodeSnapshot({ image: changed, quorumRecords: new Map() }, times, () => Promise.resolve());
  writeFileSync(join(home, METADATA_LOG, snapshotFileName({ offset, epoch })), snapshot);
}
