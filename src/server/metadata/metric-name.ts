/**
 * The name of a topic in metrics, where dots become underscores. Undefined for a name without dots and underscores,
 * which cannot collide with another one.
 */
export function metricName(topic: string): string | undefined {
  return /[._]/.test(topic) ? topic.replaceAll('.', '_') : undefined;
}
