/**
 * Recognizes the default messages of class-validator's common rules. NestJS passes on only the text of a message, and any other text is
 * the application's own, which can quote the validated value.
 */

const TYPES = [
  'array|object|non-empty object|string|boolean (?:value|string)|integer number|(?:positive|negative) number|Date instance',
  'number conforming to the specified constraints|(?:number|json|jwt|valid ISO 8601 date) string',
  'email|UUID|URL address|ip address|mongodb id|credit card|(?:valid )?phone number|valid enum value',
];
const RULES = [
  `must be an? (?:${TYPES.join('|')})`,
  'must be either object or array',
  'should not (?:exist|be empty|be null or undefined)',
  'must be (?:longer|shorter) than or equal to \\d+(?: and shorter than or equal to \\d+)? characters',
  'must not be (?:less|greater) than -?[\\d.]+',
  'must contain (?:at least|not? more than) \\d+ elements',
];
/** These messages continue with the expected values, which can be API keys. */
const RULES_WITH_VALUES = '(?:must|should not) be (?:equal to|one of the following values)|must match';
/** Words with at most a short number at the end, unlike a token or an account number. */
const NAME = '[A-Za-z_]{1,40}\\d{0,2}';
/** NestJS prepends the names and indexes of the parents. */
const PARENTS = `(?:(?:${NAME}|\\d{1,6})\\.){0,10}`;
const SUBJECT = `${PARENTS}(?:each value in )?(?:(?:nested )?property )?(${NAME})`;
const DEFAULT_MESSAGE = new RegExp(`^${SUBJECT} (?:(?:${RULES.join('|')})$|(${RULES_WITH_VALUES})(?=[: ]))`);

export interface DefaultMessage {
  readonly field: string;
  /** The message without any expected values. */
  readonly text: string;
}

export function parseDefaultMessage(message: unknown): DefaultMessage | undefined {
  const match = typeof message === 'string' ? DEFAULT_MESSAGE.exec(message) : null;
  if (match === null) return undefined;
  return { field: match[1]!, text: match[2] === undefined ? match[0] : `${match[0]} (omitted)` };
}
