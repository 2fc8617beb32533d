/** Advice on stuck consumers that the CLI and the console share. This file is also bundled for the browser. */

export const CHECK_LOG =
  "Check the consumer's log: it may be failing on this record or one shortly after it. If so, fix the consumer, or have it send the record to a dead-letter topic.";

export const BLOCKED_PARTITION_ADVICE = `${CHECK_LOG} If the log shows no failure, check whether the consumer has paused the partition, is hung, or is still processing a large batch. More consumers will not help. See docs/operations.md, "Stuck consumer groups and poison messages".`;
