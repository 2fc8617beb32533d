/** Compares two normalised responses and returns all differences. */

export type Comparable =
  string | number | boolean | null | readonly Comparable[] | { readonly [name: string]: Comparable };

export interface Difference {
  /** The path of the field, for example `topics[0].partitions[1].errorCode` or `configs[retention.ms].value`. */
  readonly path: string;
  readonly kafka: string;
  readonly sluice: string;
}

const MAX_VALUE_LENGTH = 600;

export function compare(kafka: Comparable, sluice: Comparable, path = ''): Difference[] {
  if (Array.isArray(kafka) && Array.isArray(sluice)) return compareArrays(kafka, sluice, path);
  if (isStruct(kafka) && isStruct(sluice)) {
    const names = new Set([...Object.keys(kafka), ...Object.keys(sluice)]);
    return [...names].flatMap((name) =>
      compare(kafka[name] ?? null, sluice[name] ?? null, path === '' ? name : `${path}.${name}`),
    );
  }
  return kafka === sluice ? [] : [{ path, kafka: formatValue(kafka), sluice: formatValue(sluice) }];
}

function compareArrays(kafka: readonly Comparable[], sluice: readonly Comparable[], path: string): Difference[] {
  if (!hasUniqueNames(kafka) || !hasUniqueNames(sluice)) {
    const differences: Difference[] = [];
    for (let index = 0; index < Math.max(kafka.length, sluice.length); index++) {
      differences.push(...compareElement(kafka[index], sluice[index], `${path}[${index}]`));
    }
    return differences;
  }
  const [kafkaElements, sluiceElements] = [byName(kafka), byName(sluice)];
  return [...new Set([...kafkaElements.keys(), ...sluiceElements.keys()])].flatMap((name) =>
    compareElement(kafkaElements.get(name), sluiceElements.get(name), `${path}[${name}]`),
  );
}

function compareElement(kafka: Comparable | undefined, sluice: Comparable | undefined, path: string): Difference[] {
  if (kafka === undefined) return [{ path, kafka: 'absent', sluice: formatValue(sluice!) }];
  if (sluice === undefined) return [{ path, kafka: formatValue(kafka), sluice: 'absent' }];
  return compare(kafka, sluice, path);
}

/** Such elements are compared by name, so that an additional one does not make all the following ones differ. */
function hasUniqueNames(elements: readonly Comparable[]): boolean {
  return byName(elements).size === elements.length && elements.length > 0;
}

function byName(elements: readonly Comparable[]): Map<string, Comparable> {
  const named = new Map<string, Comparable>();
  for (const element of elements) {
    if (isStruct(element) && typeof element['name'] === 'string') named.set(element['name'], element);
  }
  return named;
}

function isStruct(value: Comparable): value is { readonly [name: string]: Comparable } {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

function formatValue(value: Comparable): string {
  const text = JSON.stringify(value);
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}… (${text.length})` : text;
}
