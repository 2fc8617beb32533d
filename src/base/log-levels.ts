/** The levels of a node's loggers, which can change while it runs (KIP-412). Names and levels are those of Kafka. */

/** In rising order. Sluice has no messages at TRACE and FATAL. */
export const LEVEL_NAMES = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'OFF'] as const;
export type LevelName = (typeof LEVEL_NAMES)[number];

/** Each logger, and the one whose level applies if it has none. `kafka` has the messages that belong to no other logger. */
const PARENTS = {
  root: undefined,
  kafka: 'root',
  'kafka.authorizer.logger': 'kafka',
  'kafka.request.logger': 'kafka',
  'org.apache.kafka': 'root',
  'org.apache.kafka.controller': 'org.apache.kafka',
  'org.apache.kafka.coordinator': 'org.apache.kafka',
  'org.apache.kafka.raft': 'org.apache.kafka',
  'org.apache.kafka.storage': 'org.apache.kafka',
  'state.change.logger': 'root',
} as const;

export type LoggerName = keyof typeof PARENTS;
export const LOGGER_NAMES = Object.keys(PARENTS) as readonly LoggerName[];

export class LogLevels {
  /** As in Kafka's stock configuration, a root at DEBUG does not log every request. */
  readonly #own = new Map<LoggerName, LevelName>([['kafka.request.logger', 'WARN']]);

  constructor(root: LevelName) {
    this.#own.set('root', root);
  }

  levelOf(name: LoggerName): LevelName {
    return this.#own.get(name) ?? this.levelOf(PARENTS[name]!);
  }

  isEnabled(name: LoggerName, level: LevelName): boolean {
    return LEVEL_NAMES.indexOf(level) >= LEVEL_NAMES.indexOf(this.levelOf(name));
  }

  set(name: LoggerName, level: LevelName): void {
    this.#own.set(name, level);
  }

  /** The logger has the level of its parent from now on. */
  unset(name: Exclude<LoggerName, 'root'>): void {
    this.#own.delete(name);
  }
}
