/** Every kind of state that the shop holds. A new feature adds its entry here. */
import { GROUPS } from './groups.ts';
import { reports } from './jobs.ts';
import { emails, invoices } from './queues.ts';
import { SCHEMA_RECORDS } from './schemas.ts';
import { dynamicConfigs, permissions, quotas, users } from './settings.ts';
import type { State } from './state.ts';
import { compactedTopic, formerlyCompactedTopic, plainTopic, tieredTopic, trimmedTopic } from './topics.ts';
import { abortedTransactions, committedTransactions, openTransaction } from './transactions.ts';

export const STATES: readonly State[] = [
  plainTopic,
  compactedTopic,
  formerlyCompactedTopic,
  trimmedTopic,
  tieredTopic,
  ...SCHEMA_RECORDS,
  committedTransactions,
  abortedTransactions,
  openTransaction,
  ...GROUPS,
  emails,
  invoices,
  reports,
  users,
  permissions,
  quotas,
  dynamicConfigs,
];
