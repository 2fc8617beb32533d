/** Creates the error that explains why failback leaves a topic untouched. */
import { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';

export function conflict(message: string, remedy: string): SluiceError {
  return new SluiceError('POLICY_VIOLATION', message, { remedy });
}

export function mirrorAgain(topic: string): string {
  return `Stop the topic's producers on this cluster, back up its records with "sluice backup create DIRECTORY --topic ${topic}", and delete the topic here. The mirror then copies it from the beginning.`;
}

/** A tiered log can only be truncated at a remote segment boundary. */
export function tieredTail({ topic, partition }: TopicPartition, offset: Offset): SluiceError {
  const message = `${partitionName(topic, partition)} must be truncated to the start of the remote segment that contains offset ${offset}, but the source has deleted records from that segment`;
  return conflict(message, mirrorAgain(topic));
}
