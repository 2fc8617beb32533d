/** `ssl.principal.mapping.rules`: turns the distinguished name of a client certificate into the name of a user. */

type Rule =
  | { readonly kind: 'default' }
  | { readonly kind: 'replace'; readonly pattern: RegExp; readonly replacement: string; readonly case: string };

const RULE = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,|$)/y;

/** Returns the rules, or the invalid part of `text` if it cannot be parsed. */
export function parseMappingRules(text: string): readonly Rule[] | string {
  const rules: Rule[] = [];
  let at = 0;
  while (text.slice(at).trim() !== '') {
    RULE.lastIndex = at;
    const match = RULE.exec(text);
    if (match === null) return text.slice(at).trim();
    at = RULE.lastIndex;
    const [, isDefault, pattern = '', replacement = '', letters = ''] = match;
    if (isDefault !== undefined) {
      rules.push({ kind: 'default' });
      continue;
    }
    try {
      rules.push({ kind: 'replace', pattern: new RegExp(`^(?:${pattern})$`), replacement, case: letters });
    } catch {
      return pattern;
    }
  }
  return rules;
}

/** The first rule that matches decides. Returns undefined if none does. */
export function mapPrincipal(rules: readonly Rule[], distinguishedName: string): string | undefined {
  for (const rule of rules) {
    if (rule.kind === 'default') return distinguishedName;
    if (!rule.pattern.test(distinguishedName)) continue;
    const name = distinguishedName.replace(rule.pattern, rule.replacement);
    if (rule.case === 'L') return name.toLowerCase();
    return rule.case === 'U' ? name.toUpperCase() : name;
  }
  return undefined;
}

/** Converts the subject of a certificate, which Node gives line by line, to the form of Java: `CN=alice,OU=a,O=b`. */
export function distinguishedName(subject: string): string {
  return subject
    .split('\n')
    .filter((line) => line !== '')
    .reverse()
    .join(',');
}
