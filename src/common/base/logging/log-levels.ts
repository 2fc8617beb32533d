/** The levels of a node's loggers, which can change while it runs (KIP-412). Names and levels are those of Kafka. */

/** In rising order. Sluice has no messages at TRACE and FATAL. */
export const LEVEL_NAMES = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'OFF'] as const;
export type LevelName = (typeof LEVEL_NAMES)[number];

/**
 * The Java classes that Kafka's manual and stock configuration name, and the logger that has their messages here. They must be
 * listed, because `kafka-configs` refuses a name that the node does not describe.
 */
const CLASSES = {
  'kafka.network.Processor': 'kafka',
  'kafka.network.RequestChannel$': 'kafka.request.logger',
  'kafka.server.KafkaApis': 'kafka',
  'org.apache.kafka.raft.KafkaNetworkChannel': 'org.apache.kafka.raft',
  'org.apache.kafka.storage.internals.log.Cleaner': 'org.apache.kafka.storage',
  'org.apache.kafka.storage.internals.log.LogCleaner': 'org.apache.kafka.storage',
  'org.apache.kafka.storage.internals.log.LogCleaner$CleanerThread': 'org.apache.kafka.storage',
} as const;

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
  ...CLASSES,
} as const;

export type LoggerName = keyof typeof PARENTS;
export const LOGGER_NAMES = Object.keys(PARENTS) as readonly LoggerName[];

export class LogLevels {
  /** As in Kafka's stock configuration, a root at DEBUG does not log every request. */
  readonly #own = new Map<LoggerName, LevelName>([['kafka.request.logger', 'WARN']]);
  /** The rank of the lowest level that each logger writes. Each request asks for one. */
  readonly #thresholds = new Map<LoggerName, number>();

  constructor(root: LevelName) {
    this.#own.set('root', root);
  }

  levelOf(name: LoggerName): LevelName {
    return this.#own.get(name) ?? this.levelOf(PARENTS[name]!);
  }

  isEnabled(name: LoggerName, level: LevelName): boolean {
    return LEVEL_NAMES.indexOf(level) >= (this.#thresholds.get(name) ?? this.#findThreshold(name));
  }

  /** A class can make its logger write more, but not less, because that also has the messages of other classes. */
  #findThreshold(name: LoggerName): number {
    const classes = LOGGER_NAMES.filter((each) => each in CLASSES && PARENTS[each] === name);
    const threshold = Math.min(...[name, ...classes].map((each) => LEVEL_NAMES.indexOf(this.levelOf(each))));
    this.#thresholds.set(name, threshold);
    return threshold;
  }

  set(name: LoggerName, level: LevelName): void {
    this.#own.set(name, level);
    this.#thresholds.clear();
  }

  /** The logger has the level of its parent from now on. */
  unset(name: Exclude<LoggerName, 'root'>): void {
    this.#own.delete(name);
    this.#thresholds.clear();
  }
}
