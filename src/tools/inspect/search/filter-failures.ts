/** The records on which a filter could not be evaluated. This file also runs in browsers. */
import { formatCounted } from '../../../common/base/text/quantities.ts';

export interface FilterFailures {
  readonly records: number;
  /** The position of the first record, and the reason. */
  readonly first: string;
}

export function addFailures(known: FilterFailures | undefined, more: FilterFailures): FilterFailures {
  return { records: (known?.records ?? 0) + more.records, first: (known ?? more).first };
}

export function describeFailures({ records, first }: FilterFailures, isLowerBound = false): string {
  const count = `${isLowerBound ? 'at least ' : ''}${formatCounted(records, 'record')}`;
  return `could not be evaluated on ${count}, which ${records === 1 ? 'was' : 'were'} left out. The first is ${first}`;
}
