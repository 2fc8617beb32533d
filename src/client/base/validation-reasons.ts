/**
 * Extracts the invalid fields and the reasons from the errors of validation libraries, whose messages often name neither. Those
 * errors also hold the validated values, so only the fields that are named here are ever read.
 */

import { parseDefaultMessage } from './default-messages.ts';

const MAX_ISSUES = 100;
const MAX_REASONS = 20;
const MAX_REASON_LENGTH = 200;
const MAX_DEPTH = 10;

/** Where Ajv, Fastify, Joi, Yup, Zod and Valibot list their issues. */
const ISSUE_LISTS = ['errors', 'validation', 'details', 'inner', 'issues'];
/** Ajv's other `params` can hold values. */
const AJV_PROPERTY_PARAMS = ['additionalProperty', 'unevaluatedProperty', 'missingProperty', 'propertyName'];
const VALUE_KEYS: readonly PropertyKey[] = ['value', 'data', 'schema', '_original'];

/** The reasons as one line, or an empty string. Omits those that `message` already gives. */
export function validationReasons(error: unknown, message: string): string {
  const reasons = new ReasonList(message);
  reasons.addAll(Array.isArray(error) ? error : [error]);
  for (const key of ISSUE_LISTS) reasons.addAll(field(error, key));
  // NestJS's HttpException. The `response` of an HTTP client's error has no such lists.
  if (typeof field(error, 'status') === 'number') {
    const response = field(error, 'response');
    for (const each of listOf(field(response, 'message')).flatMap((text) => parseDefaultMessage(text) ?? []))
      reasons.add(each.text);
    for (const key of ['message', 'errors']) reasons.addAll(field(response, key));
  }
  return reasons.toString();
}

/** Whether `validationReasons` says everything about the value that is safe to show. */
export function isValidationIssue(value: unknown): boolean {
  return isAjvIssue(value) || isClassValidatorIssue(value);
}

/** Whether a validation library stores the validated or the expected value in this property. */
export function holdsValidatedValue(error: object, key: PropertyKey): boolean {
  return VALUE_KEYS.includes(key) && (key === '_original' || isValidationIssue(error) || isYupError(error));
}

class ReasonList {
  readonly #message: string;
  readonly #reasons = new Set<string>();
  #issuesLeft = MAX_ISSUES;

  constructor(message: string) {
    this.#message = message;
  }

  addAll(issues: unknown, parents: readonly string[] = []): void {
    for (const issue of listOf(issues)) {
      if (this.#issuesLeft === 0) return;
      if (isAjvIssue(issue)) this.#addAjvIssue(issue);
      else if (isClassValidatorIssue(issue)) this.#addClassValidatorIssue(issue, parents);
      else this.#addBrokenRule(issue);
    }
  }

  add(reason: string): void {
    this.#reasons.add(reason.slice(0, MAX_REASON_LENGTH).replace(/[\ud800-\udbff]$/, ''));
  }

  #addAjvIssue(issue: unknown): void {
    this.#issuesLeft--;
    const message = text(issue, 'message') ?? text(issue, 'keyword')!;
    const names = AJV_PROPERTY_PARAMS.flatMap((key) => text(field(issue, 'params'), key) ?? []);
    const unnamed = names.filter((name) => !mentions(message, name)).map((name) => ` (${name})`);
    this.add(`${ajvPath(issue)} ${message}${unnamed.join('')}`.trimStart());
  }

  #addClassValidatorIssue(issue: unknown, parents: readonly string[]): void {
    this.#issuesLeft--;
    const property = text(issue, 'property');
    const path = property === undefined ? parents : [...parents, property];
    const name = path.join('.');
    for (const [rule, message] of Object.entries(field(issue, 'constraints') ?? {}).slice(0, MAX_ISSUES)) {
      const parsed = parseDefaultMessage(message);
      if (parsed === undefined || parsed.field !== property) this.add(`${name} is invalid (${rule})`.trimStart());
      else this.add(parents.length === 0 ? parsed.text : `${name}: ${parsed.text}`);
    }
    if (path.length < MAX_DEPTH) this.addAll(field(issue, 'children'), path);
  }

  /** The messages of Joi, Yup, Zod and Valibot can quote the value, so the name of the rule is used instead. */
  #addBrokenRule(issue: unknown): void {
    const rule = text(issue, 'code') ?? text(issue, 'type');
    const path = isYupError(issue) ? [text(issue, 'path') ?? ''] : listOf(field(issue, 'path')).map(segmentName);
    if (rule === undefined || !path.at(-1)) return;
    this.#issuesLeft--;
    if (!mentions(this.#message, path.at(-1)!)) this.add(`${path.join('.')} is invalid (${rule})`);
  }

  toString(): string {
    const reasons = [...this.#reasons].filter((each) => !this.#message.includes(each));
    return [...reasons.slice(0, MAX_REASONS), ...(reasons.length > MAX_REASONS ? ['and more'] : [])].join('; ');
  }
}

function isAjvIssue(value: unknown): boolean {
  return text(value, 'keyword') !== undefined && ajvPath(value) !== undefined;
}

/** Ajv 6 calls it `dataPath`. */
function ajvPath(issue: unknown): string | undefined {
  return text(issue, 'instancePath') ?? text(issue, 'dataPath');
}

/** A value that is not an object has no `property`, and an invalid nested object has no `constraints`. */
function isClassValidatorIssue(value: unknown): boolean {
  const constraints = field(value, 'constraints');
  const hasConstraints = typeof constraints === 'object' && constraints !== null && !Array.isArray(constraints);
  const hasChildren = Array.isArray(field(value, 'children'));
  return text(value, 'property') === undefined ? hasConstraints && hasChildren : hasConstraints || hasChildren;
}

function isYupError(value: unknown): boolean {
  return text(value, 'name') === 'ValidationError' && Array.isArray(field(value, 'inner'));
}

/** Valibot wraps each key in an object. */
function segmentName(segment: unknown): string {
  const key = field(segment, 'key') ?? segment;
  return typeof key === 'string' || typeof key === 'number' ? String(key) : '';
}

function mentions(message: string, name: string): boolean {
  const escaped = RegExp.escape(name.slice(0, MAX_REASON_LENGTH));
  return new RegExp(`(?<!\\w)${escaped}(?!\\w)`).test(message);
}

/** Runs no getter, because it may have side effects. */
function field(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, key)?.value : undefined;
}

function text(value: unknown, key: string): string | undefined {
  const found = field(value, key);
  return typeof found === 'string' ? found : undefined;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value.slice(0, MAX_ISSUES) : [];
}
