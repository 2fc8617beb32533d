/** Why the way back leaves a topic as it is. */
import { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';

export function conflict(message: string, remedy: string): SluiceError {
  return new SluiceError('POLICY_VIOLATION', message, { remedy });
}

export function copyAgain(topic: string): string {
  return `Stop its producers on this cluster, save its records with "sluice backup create DIRECTORY --topic ${topic}", and delete the topic here. The mirror then copies all of it.`;
}

/** A log can continue only after a whole remote segment. */
export function tieredTail({ topic, partition }: TopicPartition, offset: Offset): SluiceError {
  const message = `${partitionName(topic, partition)} must be cut before the remote segment with offset ${offset}, but the source has deleted records of that segment`;
  return conflict(message, copyAgain(topic));
}
