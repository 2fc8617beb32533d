/** A status tells a member why it has no tasks, or what else it must know. Unlike an error, it leaves the member in its group. */

export const STATUS = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const;

export interface Status {
  readonly statusCode: number;
  readonly statusDetail: string;
}

const MAX_NAMES = 3;

export function status(name: keyof typeof STATUS, statusDetail: string): Status {
  return { statusCode: STATUS[name], statusDetail };
}

/** The first few names of a list, for a message. */
export function someOf(names: readonly string[]): string {
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : '';
  return `${names.slice(0, MAX_NAMES).join(', ')}${more}`;
}
