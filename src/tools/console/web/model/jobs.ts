/** Job states, the actions available in each, and the URLs of the job pages. */
import type { QueueTarget } from '../../api/api-types.ts';
import { buildUrl } from './url.ts';

export type JobAction = 'retry' | 'runNow' | 'cancel';

interface JobState {
  readonly title: string;
  readonly tone: 'good' | 'warning' | 'bad' | 'quiet';
  readonly actions: readonly JobAction[];
}

export const JOB_STATES: ReadonlyMap<string, JobState> = new Map([
  ['waiting', { title: 'Waiting', tone: 'quiet', actions: ['cancel'] }],
  ['running', { title: 'In progress', tone: 'good', actions: ['cancel'] }],
  ['retrying', { title: 'Retrying', tone: 'warning', actions: ['runNow', 'cancel'] }],
  ['delayed', { title: 'Delayed', tone: 'quiet', actions: ['runNow', 'cancel'] }],
  ['dead', { title: 'Dead', tone: 'bad', actions: ['retry'] }],
  ['done', { title: 'Done', tone: 'good', actions: [] }],
  ['cancelled', { title: 'Cancelled', tone: 'quiet', actions: [] }],
]);

export function jobsUrl(group: string, state?: string, topic = group): string {
  return buildUrl(['queues', group, 'jobs'], { state, topic: topic === group ? undefined : topic });
}

/** Several jobs can have the same ID, so a link from a row also has the job's position. */
export function jobUrl({ group, topic }: QueueTarget, id: string, at?: string): string {
  return buildUrl(['queues', group, 'job'], { id, at, topic: topic === group ? undefined : topic });
}

export function positionOf({ partition, offset }: { readonly partition: number; readonly offset: string }): string {
  return `${partition}-${offset}`;
}
