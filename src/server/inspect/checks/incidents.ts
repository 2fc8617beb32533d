/** Groups findings into the problems that people see. The pages of the console use this too, so it imports nothing. */

const SEVERITIES = ['error', 'warning', 'note', 'ok'] as const;

interface Groupable {
  readonly check: string;
  readonly severity: (typeof SEVERITIES)[number];
  readonly remedy: string | null;
  readonly commands?: readonly string[];
  readonly incident?: string;
  readonly isEffect?: boolean;
}

export interface Incident<F extends Groupable> {
  /** The worst of its findings. */
  readonly severity: F['severity'];
  /** Several if brokers are down together, or if one remedy ends them all. */
  readonly causes: readonly F[];
  readonly effects: readonly F[];
}

/** In the order of their first findings. */
export function incidentsOf<F extends Groupable>(findings: readonly F[]): Incident<F>[] {
  const groups = new Map<string | number, F[]>();
  for (const [index, finding] of findings.entries()) {
    const key = finding.incident ?? (finding.remedy === null ? index : adviceKey(finding));
    if (groups.has(key)) groups.get(key)!.push(finding);
    else groups.set(key, [finding]);
  }
  return Array.from(groups.values(), (all) => ({
    severity: SEVERITIES.find((worst) => all.some(({ severity }) => severity === worst))!,
    causes: all.filter(({ isEffect }) => isEffect !== true),
    effects: all.filter(({ isEffect }) => isEffect === true),
  }));
}

/** Whether the next cause has the same advice, which is then shown only there. */
export function sharesAdvice(causes: readonly Groupable[], index: number): boolean {
  const next = causes[index + 1];
  return next !== undefined && adviceKey(next) === adviceKey(causes[index]!);
}

function adviceKey({ check, severity, remedy, commands }: Groupable): string {
  return JSON.stringify([check, severity, remedy, commands]);
}
