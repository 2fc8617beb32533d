/** An API that Kafka does not have. docs/internals/network.md describes it. */
import { api, array, bool, int8, int16, int32, message, string } from '../schema.ts';

export const HoldStep = { begin: 0, check: 1, end: 2 } as const;

const request = message('SluiceHoldCommitsRequest', '0', '0+', { holdId: string('0+'), step: int8('0+') });

const response = message('SluiceHoldCommitsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  /** Whether the hold has lasted from its beginning to this request. */
  isHeld: bool('0+'),
  /** Of `__transaction_state`; 0 if it does not exist. */
  partitionCount: int32('0+'),
  /** Those that the broker leads, and in which every commit has all its markers. */
  settled: array('0+', { partition: int32('0+'), leaderEpoch: int32('0+') }),
});

export const sluiceHoldCommits = api({ key: 0x535c, name: 'SluiceHoldCommits', request, response });
