import type { ObjectStore } from '../../object-store/object-store.ts';
import { objectName } from './object-names.ts';
import { epochInSegment, type RemoteSegment } from './remote-segment.ts';
import { loadIndex, loadManifest } from './segment-objects.ts';
import type { StoredSegment } from './segment-source.ts';

/** A remote segment as its readers see it. */
export function storedSegment(store: ObjectStore, segment: RemoteSegment): StoredSegment {
  const name = objectName(segment, 'log');
  return {
    name,
    baseOffset: segment.startOffset,
    lastOffset: segment.endOffset,
    sizeBytes: segment.sizeBytes,
    maxTimestamp: segment.maxTimestampMs,
    mayHaveAborts: !segment.isTransactionIndexEmpty,
    epochAt: (offset) => epochInSegment(segment, offset),
    object: { url: store.location, key: name, epochs: segment.leaderEpochs },
    readRange: (position, length, signal, memory) => store.read(name, { position, length }, signal, memory),
    readIndexes: async (signal) => {
      const manifest = await loadManifest(store, segment, signal);
      const [offset, timestamp, transaction] = await Promise.all([
        loadIndex(store, manifest, 'offset', signal),
        loadIndex(store, manifest, 'timestamp', signal),
        loadIndex(store, manifest, 'transaction', signal),
      ]);
      return { offset, timestamp, transaction };
    },
  };
}
