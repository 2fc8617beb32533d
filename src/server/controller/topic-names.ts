/** Valid topic names (Kafka's Topic.validate). */

const MAX_NAME_LENGTH = 249;
/** The name of the metadata log, which no topic may have. */
export const METADATA_TOPIC_NAME = '__cluster_metadata';

/** Why a topic name is invalid. Undefined if it is valid. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed';
  if (name === '.' || name === '..') return `Topic name is invalid: '${name}' is not allowed`;
  if (name.length > MAX_NAME_LENGTH) return `Topic name is invalid: it is longer than ${MAX_NAME_LENGTH} characters`;
  if (/^[a-zA-Z0-9._-]+$/.test(name)) return undefined;
  return `Topic name is invalid: '${name}' has characters other than ASCII letters, digits, '.', '_' and '-'`;
}
