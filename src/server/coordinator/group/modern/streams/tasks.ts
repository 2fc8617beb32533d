/** A task processes the same partition number of every source topic of one subtopology. */
import { compareText } from '../../../../../common/base/text/compare-text.ts';

/** `subtopology_partition`, as Kafka Streams prints it. */
export type TaskId = string;

/** The value is the member epoch in which a member got an active task, and 0 everywhere else. */
export type TaskSet = ReadonlyMap<TaskId, number>;

/** Kafka 4.4 assigns no warm-up tasks, but its records and requests have them. */
export const ROLES = ['active', 'standby', 'warmup'] as const;
export type Role = (typeof ROLES)[number];
export type Tasks = Readonly<Record<Role, TaskSet>>;

export const NO_TASKS: Tasks = byRole(() => new Map());

/** The form of tasks in requests and records. */
export interface SubtopologyTasks {
  readonly subtopologyId: string;
  readonly partitions: readonly number[];
  readonly assignmentEpochs?: readonly number[] | null;
}
type TaskLists = Readonly<Record<`${Role}Tasks`, readonly SubtopologyTasks[]>>;

export function byRole<T>(valueFor: (role: Role) => T): Record<Role, T> {
  return { active: valueFor('active'), standby: valueFor('standby'), warmup: valueFor('warmup') };
}

export function taskId(subtopologyId: string, partition: number): TaskId {
  return `${subtopologyId}_${partition}`;
}

export function parseTaskId(task: TaskId): { readonly subtopologyId: string; readonly partition: number } {
  const at = task.lastIndexOf('_');
  return { subtopologyId: task.slice(0, at), partition: Number(task.slice(at + 1)) };
}

/** Active tasks without an epoch, which Kafka 4.1 stored, get `defaultEpoch`. */
export function tasksOf(lists: TaskLists, defaultEpoch = 0): Tasks {
  return byRole((role) => {
    const tasks = new Map<TaskId, number>();
    for (const { subtopologyId, partitions, assignmentEpochs } of lists[`${role}Tasks`]) {
      for (const [index, partition] of partitions.entries()) {
        tasks.set(
          taskId(subtopologyId, partition),
          role === 'active' ? (assignmentEpochs?.[index] ?? defaultEpoch) : 0,
        );
      }
    }
    return tasks;
  });
}

export function toTaskLists({ active, standby, warmup }: Tasks) {
  return { activeTasks: toTaskList(active), standbyTasks: toTaskList(standby), warmupTasks: toTaskList(warmup) };
}

/** Sorted by subtopology and partition. */
export function toTaskList(tasks: TaskSet): { subtopologyId: string; partitions: number[] }[] {
  const bySubtopology = new Map<string, number[]>();
  for (const task of tasks.keys()) {
    const { subtopologyId, partition } = parseTaskId(task);
    if (!bySubtopology.has(subtopologyId)) bySubtopology.set(subtopologyId, []);
    bySubtopology.get(subtopologyId)!.push(partition);
  }
  return [...bySubtopology]
    .sort(([left], [right]) => compareText(left, right))
    .map(([subtopologyId, partitions]) => ({ subtopologyId, partitions: partitions.sort((a, b) => a - b) }));
}

/** Whether `whole` has every task of `part` in the same role. */
export function containsAll(whole: Tasks, part: Tasks): boolean {
  return whole === part || ROLES.every((role) => part[role].keys().every((task) => whole[role].has(task)));
}

export function containsAny(left: Tasks, right: Tasks): boolean {
  return ROLES.some((role) => right[role].keys().some((task) => left[role].has(task)));
}

/** Ignores epochs. */
export function sameTasks(left: Tasks, right: Tasks): boolean {
  return ROLES.every((role) => left[role].size === right[role].size) && containsAll(left, right);
}

export function countTasks({ active, standby, warmup }: Tasks): number {
  return active.size + standby.size + warmup.size;
}
