/** The number of terminal columns that a text takes. East Asian characters and emoji take two, combining marks none. */
import type * as StringWidth from 'string-width';
import { loadPackage } from '../../../common/base/process/load-package.ts';

const PRINTABLE_ASCII = /^[ -~]*$/;

let stringWidth: typeof StringWidth.default | undefined;

export function displayWidth(text: string): number {
  if (PRINTABLE_ASCII.test(text)) return text.length;
  stringWidth ??= (loadPackage('string-width') as typeof StringWidth).default;
  return stringWidth(text);
}

/** The longest prefix that fits in `width` columns. */
export function truncateToWidth(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let used = 0;
  for (const { segment, index } of new Intl.Segmenter().segment(text)) {
    used += displayWidth(segment);
    if (used > width) return text.slice(0, index);
  }
  return text;
}
