import { defaultLogConfig, type LogConfig } from './log-config.ts';

/** The config of a topic on a broker with default settings, whose appends go through group commit. */
export const testLogConfig: LogConfig = { ...defaultLogConfig, flushMessages: 1 };

/** Opts out of group commit, for tests of what happens to records that no fsync has covered. */
export const UNFLUSHED: Partial<LogConfig> = { flushMessages: defaultLogConfig.flushMessages };
