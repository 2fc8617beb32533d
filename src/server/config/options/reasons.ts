/** Reasons that several options without effect share. */
import { ignored, refused } from '../effect.ts';

export const JAVA_THREADS = ignored('Sluice uses an event loop instead of these threads');
export const JAVA_METRICS = ignored('metrics reporters are not supported');
export const JAVA_POLICY = refused({
  why: 'Sluice cannot run Java classes, so these requests would not be checked',
  remedy: 'Remove it, and restrict access to the brokers instead.',
});
export const TWO_PHASE_COMMIT = refused({
  accepted: ['false'],
  why: 'transactions cannot take part in a two-phase commit of another system',
  remedy: 'Remove it.',
});
