/** Metrics for the schema registry and for topics with schema validation. */
import type { BrokerServices } from '../../../broker/services.ts';
import { type Family, family, single } from '../../../http/metrics/exposition.ts';
import { METRICS } from './catalogue.ts';

export function schemaFamilies({
  registry: {
    endpoint: { open },
    store,
  },
  topicSchemas,
}: BrokerServices): Family[] {
  const rejected = family(METRICS.schemaRefusedBatches, topicSchemas.rejectedBatches, ([topic, count]) => [
    [topic],
    count,
  ]);
  // Reading the state would make a broker without a registry load it.
  if (open === undefined) return [rejected];
  return [
    family(METRICS.registryResponses, open.responses, ([status, count]) => [[status], count]),
    single(METRICS.registrySubjects, store.state.subjectCount),
    single(METRICS.registryVersions, store.state.versionCount),
    rejected,
  ];
}
