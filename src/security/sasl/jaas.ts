/** Parses `sasl.jaas.config`: a Java class, `required`, and options such as `username="alice"`, with a semicolon at the end. */

export interface JaasEntry {
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

const TOKEN = /\s*(?:([^\s="';]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+)))?|(;))/y;
const FLAGS = new Set(['required', 'requisite', 'sufficient', 'optional']);

/** Returns the entry, or the reason why the text is invalid. The reason contains no values, because they can be passwords. */
export function parseJaas(text: string): JaasEntry | string {
  const options = new Map<string, string>();
  let module: string | undefined;
  let flag: string | undefined;
  let at = 0;
  for (;;) {
    TOKEN.lastIndex = at;
    const match = TOKEN.exec(text);
    if (match === null) return 'needs the form: MODULE required username="..." password="...";';
    at = TOKEN.lastIndex;
    const [, name, double, single, plain, end] = match;
    if (end !== undefined) break;
    const value = (double ?? single)?.replace(/\\(.)/g, '$1') ?? plain;
    if (module === undefined) module = name!;
    else if (flag === undefined) {
      flag = name!.toLowerCase();
      if (!FLAGS.has(flag) || value !== undefined) return `needs "required" after ${module}`;
    } else if (value === undefined) return 'has an option without a value; put values with spaces in quotes';
    else options.set(name!, value);
  }
  if (text.slice(at).trim() !== '') return 'has more than one module';
  if (module === undefined || flag === undefined) return 'names no module';
  return { module, options };
}

const USER_PREFIX = 'user_';

/** The users of PlainLoginModule with their passwords: `user_alice="secret"`. */
export function plainUsers({ options }: JaasEntry): ReadonlyMap<string, string> {
  const users = [...options].filter(([name]) => name.startsWith(USER_PREFIX));
  return new Map(users.map(([name, password]) => [name.slice(USER_PREFIX.length), password]));
}
