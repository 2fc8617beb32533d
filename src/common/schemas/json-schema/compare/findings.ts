/** The findings of a comparison, worded so that either schema can be the new one. */
import { clipText } from '../../../base/text/clip-text.ts';
import type { Incompatibility } from '../../format.ts';

export interface Finding {
  /** The path from the compared schemas to the difference. */
  readonly path: string;
  readonly rule: string;
  /** Continues "The reader …". */
  readonly reader: string;
  /** Continues "but the writer …". */
  readonly writer: string;
  /** The remedy if the reader is the new schema. */
  readonly loosen: string;
  /** The remedy if the writer is the new schema. */
  readonly tighten: string;
}

export function explain(finding: Finding, rootName: string, proposed: 'reader' | 'writer'): Incompatibility {
  const [reader, writer] = proposed === 'reader' ? ['new', 'old'] : ['old', 'new'];
  return {
    path: clipText(rootName + finding.path),
    rule: finding.rule,
    message: `The ${reader} schema ${finding.reader}, but the ${writer} one ${finding.writer}.`,
    remedy: proposed === 'reader' ? finding.loosen : finding.tighten,
  };
}

export function at(step: string, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, path: step + finding.path }));
}

/** A keyword that the reader has and the writer lacks, or has with a value that allows more. */
export function tighter(rule: string, keyword: string, demanded: string, allowed?: string): Finding {
  return {
    path: '',
    rule,
    reader: `requires ${demanded}`,
    writer: allowed === undefined ? 'does not' : `requires ${allowed}`,
    loosen:
      allowed === undefined
        ? `Remove this constraint from "${keyword}".`
        : `Change "${keyword}" to allow what it allowed before.`,
    tighten: `Keep "${keyword}" at least as strict as it was.`,
  };
}

const LENIENT = 'set compatibilityPolicy to LENIENT for the subject';

export const OPEN_OBJECT: Finding = {
  path: '',
  rule: 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
  reader: 'restricts this property',
  writer:
    'allows any value for it, because it does not declare it and its object is open ("additionalProperties" is not false)',
  loosen: `Allow any value for the property, or ${LENIENT}; optional properties can be added to objects with "additionalProperties": false.`,
  tighten: `Keep the property, set "additionalProperties" to false, or ${LENIENT}.`,
};

export const CLOSED_OBJECT: Finding = {
  path: '',
  rule: 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
  reader: 'rejects this property, because it does not declare it and its object is closed',
  writer: 'allows it',
  loosen: 'Keep the property as an optional one, or remove "additionalProperties": false.',
  tighten: 'Leave the property out, or use BACKWARD compatibility and update the consumers first.',
};

export const REQUIRED: Finding = {
  path: '',
  rule: 'REQUIRED_ATTRIBUTE_ADDED',
  reader: 'requires this property',
  writer: 'does not',
  loosen: 'Remove the property from "required".',
  tighten: 'Keep the property in "required".',
};

export const OVERLAP: Finding = {
  path: '',
  rule: 'ONE_OF_ALTERNATIVES_OVERLAP',
  reader: 'rejects values that match several alternatives of "oneOf"',
  writer: 'may allow such values',
  loosen: `Use "anyOf", give each alternative a required property with its own "const", or ${LENIENT}.`,
  tighten: `Keep the alternatives as they were, or ${LENIENT}.`,
};

export const TOO_COMPLEX: Finding = {
  path: '',
  rule: 'COMPARISON_TOO_COMPLEX',
  reader: 'may reject values',
  writer: 'differs from it in too many nested alternatives or references to tell',
  loosen: 'Make fewer changes per version, or set the compatibility of the subject to NONE.',
  tighten: 'Make fewer changes per version, or set the compatibility of the subject to NONE.',
};

export function noAlternative(keyword: string, values: string): Finding {
  return {
    path: '',
    rule: 'SUM_TYPE_NARROWED',
    reader: `has no alternative in "${keyword}" for some values of the type ${values}`,
    writer: 'allows them',
    loosen: `Keep an alternative for these values in "${keyword}".`,
    tighten: 'Allow only values that one of the old alternatives accepts.',
  };
}

export function rejected(rule: string, what: string): Finding {
  return {
    path: '',
    rule,
    reader: `rejects ${what}`,
    writer: 'allows that',
    loosen: `Keep allowing ${what}.`,
    tighten: `Do not allow ${what}.`,
  };
}
