/** How the registry and the validation of topics use the stored schemas, on any broker. */
import type { RegistryState, SchemaVersion, StoredConfig } from './registry-state.ts';

/**
 * `catchUp` and `write` try again while the leader changes, and then reject with a SluiceError whose message and remedy
 * are for users:
 *
 * | code                      | meaning                                                              |
 * | ------------------------- | -------------------------------------------------------------------- |
 * | COORDINATOR_NOT_AVAILABLE | no leader, too few replicas, a restore in progress; nothing changed  |
 * | REQUEST_TIMED_OUT         | the command may have taken effect                                    |
 * | INVALID_CONFIG            | `_schemas` has several partitions or is not compacted                |
 * | UNSUPPORTED_VERSION       | its leader is Apache Kafka or an older Sluice                        |
 * | MESSAGE_TOO_LARGE         | a record exceeds `max.message.bytes` of the topic                    |
 * | POLICY_VIOLATION          | `_schemas` is mirrored                                               |
 * | others                    | faults of the setup, such as brokers without ClusterAction, and bugs |
 */
export interface SchemaStore {
  /**
   * This broker's copy, which follows the topic from its first use on. It may lag: call `catchUp` before reading
   * something that can change, and after a miss. It is empty if the topic does not exist.
   */
  readonly state: RegistryState;
  /** Set while `state` has only the beginning of the topic, with versions that later records delete. Never rejects. */
  readonly loading?: Promise<void> | undefined;
  /** Resolves when `state` has everything that was committed before the call. Concurrent calls share requests. */
  catchUp(): Promise<void>;
  /**
   * Runs a command at the leader of the topic, and creates the topic if necessary. Resolves with the result of its
   * `Decision` when the changes are committed. Call `catchUp` to see them in `state`. A removed version is gone from the
   * copies of all brokers that respond.
   */
  write(command: string, options?: WriteOptions): Promise<string>;
}

export interface WriteOptions {
  /** Running the command twice does no harm, so it is sent again if its outcome is unknown. Default: false. */
  readonly isRepeatable?: boolean;
  /** Commands with the same key run one after the other, so that they do not make each other stale. Use the subject. */
  readonly queueKey?: string;
}

/**
 * Runs at the leader and does the slow part of a command. Several commands are prepared at the same time, and `state`
 * changes meanwhile.
 */
export type PrepareCommand = (command: string, state: RegistryState) => Promise<DecideCommand>;

/**
 * Runs in the same turn of the event loop as the append, when `state` has every record of the log. It returns `stale` if
 * something has changed that the preparation relied on. The command is then prepared again.
 */
export type DecideCommand = (state: RegistryState) => Decision | 'stale';

export interface Decision {
  /** Empty if the command is refused or changes nothing. */
  readonly changes: readonly Change[];
  readonly result: string;
}

/** The store turns these into records. It adds those that name new contexts and that keep ids from being used again. */
export type Change =
  /** Adds or replaces a version. `{ ...version, deleted: true }` soft-deletes it. */
  | { readonly type: 'putVersion'; readonly version: SchemaVersion }
  /** Deletes a version permanently. */
  | { readonly type: 'removeVersion'; readonly subject: string; readonly version: number }
  /** Soft-deletes all versions. The config and the mode of the subject stay. */
  | { readonly type: 'deleteSubject'; readonly subject: string }
  /** Replaces the config; undefined removes it. */
  | { readonly type: 'setConfig'; readonly subject: string | null; readonly config: StoredConfig | undefined }
  | { readonly type: 'setMode'; readonly subject: string | null; readonly mode: string | undefined }
  /** Removes a context that has no versions from the list. Its ids stay used. */
  | { readonly type: 'removeContext'; readonly context: string };
