/** The first metadata records of a new cluster. */
import {
  GROUP_VERSION_FEATURE,
  GROUP_VERSION_LEVEL,
  METADATA_VERSION_FEATURE,
  METADATA_VERSION_LEVEL,
  type MetadataRecord,
  newRecord,
  SHARE_VERSION_FEATURE,
  SHARE_VERSION_LEVEL,
  STREAMS_VERSION_FEATURE,
  STREAMS_VERSION_LEVEL,
  TRANSACTION_VERSION_FEATURE,
  TRANSACTION_VERSION_LEVEL,
} from './records.ts';

/** The features of a new cluster, at the levels of Kafka 4.4. */
export function defaultBootstrapRecords(): MetadataRecord[] {
  return [
    newRecord('featureLevel', { name: METADATA_VERSION_FEATURE, featureLevel: METADATA_VERSION_LEVEL }),
    newRecord('featureLevel', { name: GROUP_VERSION_FEATURE, featureLevel: GROUP_VERSION_LEVEL }),
    newRecord('featureLevel', { name: TRANSACTION_VERSION_FEATURE, featureLevel: TRANSACTION_VERSION_LEVEL }),
    newRecord('featureLevel', { name: SHARE_VERSION_FEATURE, featureLevel: SHARE_VERSION_LEVEL }),
    newRecord('featureLevel', { name: STREAMS_VERSION_FEATURE, featureLevel: STREAMS_VERSION_LEVEL }),
  ];
}
