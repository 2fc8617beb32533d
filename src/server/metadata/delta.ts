/** The difference between two images. */
import type { BrokerId } from '../../common/base/units.ts';
import type { PartitionImage, TopicImage } from './image.ts';

/** A topic with changed or additional partitions. */
export interface TopicChange {
  readonly previous: TopicImage;
  readonly topic: TopicImage;
  /** The numbers of new and changed partitions, in ascending order. */
  readonly partitions: readonly number[];
}

export interface ConfigChange {
  readonly resourceType: number;
  readonly resourceName: string;
}

export interface MetadataDelta {
  /** New topics. A topic that was deleted and created again is in both lists, with different ids. */
  readonly createdTopics: readonly TopicImage[];
  readonly deletedTopics: readonly TopicImage[];
  readonly changedTopics: readonly TopicChange[];
  /** Brokers that were registered, changed or unregistered. */
  readonly changedBrokers: readonly BrokerId[];
  /** Resources whose configs changed, excluding deleted topics. */
  readonly changedConfigs: readonly ConfigChange[];
  /** By `scramKey`. Includes credentials that were created again, unless the delta comes from a snapshot. */
  readonly deletedScramCredentials: readonly string[];
  readonly producerIdsChanged: boolean;
  readonly featuresChanged: boolean;
}

/** The changed partitions with their previous state, which is undefined for new ones. */
export function* changedPartitions(
  change: TopicChange,
): Generator<{ partition: number; now: PartitionImage; before: PartitionImage | undefined }> {
  for (const partition of change.partitions) {
    yield { partition, now: change.topic.partitions[partition]!, before: change.previous.partitions[partition] };
  }
}
