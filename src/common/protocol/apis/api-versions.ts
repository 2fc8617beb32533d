import { api, array, bool, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const request = message('ApiVersionsRequest', '0-5', '3+', {
  clientSoftwareName: string('3+', { ignorable: true }),
  clientSoftwareVersion: string('3+', { ignorable: true }),
  clusterId: string('5+', { nullable: '5+', default: null, ignorable: true }),
  nodeId: int32('5+', { default: -1, ignorable: true }),
});

const response = message('ApiVersionsResponse', '0-5', '3+', {
  errorCode: int16('0+'),
  apiKeys: array('0+', {
    apiKey: int16('0+'),
    minVersion: int16('0+'),
    maxVersion: int16('0+'),
  }),
  throttleTimeMs: int32('1+', { ignorable: true }),
  supportedFeatures: array(
    '3+',
    {
      name: string('3+'),
      minVersion: int16('3+'),
      maxVersion: int16('3+'),
    },
    { tag: 0, ignorable: true },
  ),
  finalizedFeaturesEpoch: int64('3+', { tag: 1, default: -1, ignorable: true }),
  finalizedFeatures: array(
    '3+',
    {
      name: string('3+'),
      maxVersionLevel: int16('3+'),
      minVersionLevel: int16('3+'),
    },
    { tag: 2, ignorable: true },
  ),
  zkMigrationReady: bool('3+', { tag: 3, default: false, ignorable: true }),
  /** Only in responses to other nodes. Empty while the node does not belong to a cluster. */
  clusterId: string('3+', { nullable: '3+', tag: SLUICE_TAG, default: null, ignorable: true }),
  /** Only in responses to Sluice clients. The broker closes the connection after a larger request, without saying why. */
  maxRequestBytes: int32('3+', { tag: SLUICE_TAG + 1, default: -1, ignorable: true }),
  /** Only in responses to Sluice clients. Other brokers would skip `ifAbsent` in OffsetCommit, and overwrite the offset. */
  commitsIfAbsent: bool('3+', { tag: SLUICE_TAG + 2, default: false, ignorable: true }),
});

const since = {
  softwareName: 3,
  /** Older clients fail if the minimum level of a feature is 0. */
  featureLevel0: 4,
  /** A node rejects the request if it is not the expected one (KIP-1242). */
  expectedNode: 5,
};

export const apiVersions = api({ key: 18, name: 'ApiVersions', request, response, since });

export type ApiVersionsRequest = Decoded<typeof request>;
export type ApiVersionsResponse = Encodable<typeof response>;
