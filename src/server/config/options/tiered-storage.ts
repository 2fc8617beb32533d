/** Options of tiered storage: Sluice's own, Kafka's, and those of Aiven's plug-in that name a store. */

import { ignored, refused } from '../effect.ts';
import { absolutePath, bool, double, int, LONG_MAX, list, long, password, short, string } from '../option.ts';

const GIB = 2 ** 30;
const CLUSTER_WIDE = 'cluster-wide';
export const AIVEN_S3 = 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage';
export const AIVEN_FILE_SYSTEM = 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage';

const storeUrl = {
  accepts: (text: string) => /^(s3:\/\/[\w.-]+(\/[^?#@]*)?|file:\/\/\/[^?#]+|)$/.test(text),
  allowed: 's3://BUCKET/PREFIX or file:///PATH, without credentials',
};
const endpointUrl = {
  accepts: (text: string) => text === '' || (/^https?:\/\/[^?#@]+$/.test(text) && URL.canParse(text)),
  allowed: 'a URL that begins with https:// or http://, without credentials',
};

const only = (value: string, why: string, remedy: string) => ({
  effect: refused({ accepted: ['', value], why, remedy }),
});
const defaultPrefix = (prefix: string) => ({
  default: prefix,
  ...only(prefix, `Sluice reads these options only with the prefix ${prefix}`, 'Remove it, and rename the options.'),
});
const unreadable = (what: string) => ({
  default: false,
  effect: refused({
    accepted: ['false'],
    why: `Sluice cannot read segments that Aiven's plug-in has ${what}`,
    remedy: 'Turn it off in Kafka, and move to Sluice when retention has deleted those segments.',
  }),
});
const PACED = ignored('uploads are paced evenly, without windows');
const NO_FOLLOWER_THREADS = ignored('followers of tiered topics need no threads');
const NO_JAVA = ignored('Sluice loads no Java classes');
const LOADS_UNTIL_DONE = ignored('a broker tries to load __remote_log_metadata until it succeeds');

export const tieredStorageOptions = {
  'sluice.remote.storage.url': string(
    { default: null, check: storeUrl },
    'Turns tiered storage on, and says where old segments go. All brokers must reach the same place.',
  ),
  'sluice.remote.storage.endpoint': string(
    { default: null, check: endpointUrl },
    "Address of a store that is compatible with S3. Default: as for AWS's tools.",
  ),
  'sluice.remote.storage.region': string({ default: null }, "Region of the bucket. Default: as for AWS's tools."),
  'sluice.remote.storage.addressing.style': string(
    { default: 'auto', allowed: ['auto', 'path', 'virtual'] },
    "Whether the bucket's name goes into the path or into the host name (virtual). auto: into the path if there is an endpoint.",
  ),
  'sluice.remote.storage.encryption': string(
    { default: null, allowed: ['AES256', 'aws:kms', 'aws:kms:dsse'] },
    "Server-side encryption that each upload asks for. Default: SLUICE_REMOTE_STORAGE_ENCRYPTION, or the bucket's.",
  ),
  'sluice.remote.storage.kms.key.id': string(
    { default: null },
    "KMS key that encrypts uploads. It implies aws:kms. Default: SLUICE_REMOTE_STORAGE_KMS_KEY_ID, or the bucket's.",
  ),
  'sluice.remote.storage.class': string(
    { default: null },
    "Storage class of uploads, such as STANDARD_IA. Default: SLUICE_REMOTE_STORAGE_CLASS, or the bucket's.",
  ),
  'sluice.remote.storage.attach.urls': list(
    {
      default: '',
      mayBeEmpty: true,
      check: { ...storeUrl, accepts: (text) => text.split(',').every((url) => storeUrl.accepts(url.trim())) },
    },
    "Other stores from which topics may be attached. The broker only reads them, with its own store's endpoint and credentials.",
  ),
  'sluice.remote.storage.delete.delay.ms': long(
    { default: 86_400_000, min: 0 },
    'How long the objects of a topic stay after its deletion or the end of its tiering, so that sluice backup restore can bring it back. 0 removes them at once.',
  ),
  'sluice.remote.storage.cache.bytes': long(
    { default: GIB, min: 2 ** 24 },
    'Maximum size of the files that hold records downloaded from tiered storage.',
  ),
  'sluice.remote.storage.cache.dir': string(
    { default: null, normalize: absolutePath },
    'Directory for records downloaded from tiered storage. The broker chooses one if it is unset.',
  ),
  'sluice.backup.interval.ms': long(
    { default: 300_000, min: 0, mode: CLUSTER_WIDE },
    'Time between the automatic backups of the whole cluster in the store of tiered storage. 0 turns them off.',
  ),
  'sluice.backup.retention.ms': long(
    { default: 86_400_000, min: 1, mode: CLUSTER_WIDE },
    'How far automatic backups reach back. Besides the newest three, one stays for each 24th of this time.',
  ),
  'sluice.backup.max.bytes.per.second': long(
    { default: 32 * 2 ** 20, min: 1, mode: CLUSTER_WIDE },
    'How fast automatic backups copy whole partitions, as the first backup does. New records have no limit.',
  ),
  'sluice.backup.exclude.topics': list(
    { default: '', mayBeEmpty: true, mode: CLUSTER_WIDE },
    'Topics that automatic backups leave out: names, or prefixes that end with *.',
  ),
  'sluice.backup.credentials.enable': bool(
    { default: false },
    'Whether automatic backups have the keys of SCRAM users, which allow guessing their passwords offline.',
  ),
  'remote.log.storage.system.enable': bool(
    { default: false },
    'Whether topics can use tiered storage. sluice.remote.storage.url implies it.',
  ),
  'log.local.retention.ms': long(
    { default: -2, min: -2, mode: CLUSTER_WIDE },
    'Time that segments in tiered storage also stay on local disks. -2 stands for log.retention.ms.',
  ),
  'log.local.retention.bytes': long(
    { default: -2, min: -2, mode: CLUSTER_WIDE },
    'Size of a tiered partition on local disks. -2 stands for log.retention.bytes.',
  ),
  'log.remote.copy.lag.ms': long(
    { default: 0, min: -1, mode: CLUSTER_WIDE },
    'Age at which a segment is copied to tiered storage. -1 stands for log.local.retention.ms.',
  ),
  'log.remote.copy.lag.bytes': long(
    { default: -1, min: -1, mode: CLUSTER_WIDE },
    'Size of newer segments after which a segment is copied to tiered storage. -1 stands for log.local.retention.bytes.',
  ),
  'follower.fetch.last.tiered.offset.enable': bool(
    { default: false, mode: CLUSTER_WIDE },
    'Whether a new follower skips all uploaded records, if its leader no longer has offset 0 on its disk.',
  ),
  'remote.log.manager.task.interval.ms': long(
    { default: 30000, min: 1 },
    'How often a tiered partition looks for segments to copy and to delete.',
  ),
  'remote.log.manager.task.retry.backoff.ms': long(
    { default: 500, min: 1 },
    'Time before a failed copy to tiered storage is tried again. It doubles with each failure.',
  ),
  'remote.log.manager.task.retry.backoff.max.ms': long(
    { default: 30000, min: 1 },
    'Maximum time before a failed copy to tiered storage is tried again.',
  ),
  'remote.log.manager.task.retry.jitter': double(
    { default: 0.2, min: 0, max: 0.5 },
    'Fraction by which the time before a retry varies at random.',
  ),
  'remote.log.manager.copier.thread.pool.size': int(
    { default: 10, min: 1, mode: CLUSTER_WIDE },
    'Number of segments that a broker copies to tiered storage at once.',
  ),
  'remote.log.manager.expiration.thread.pool.size': int(
    { default: 10, min: 1, mode: CLUSTER_WIDE },
    'Number of partitions whose expired segments a broker deletes from tiered storage at once.',
  ),
  'remote.log.manager.follower.thread.pool.size': int(
    { default: 2, min: 1, mode: CLUSTER_WIDE, effect: NO_FOLLOWER_THREADS },
    'Number of threads for the followers of tiered topics.',
  ),
  'remote.log.manager.thread.pool.size': int(
    { default: 2, min: 1, effect: NO_FOLLOWER_THREADS },
    'Earlier name of remote.log.manager.follower.thread.pool.size.',
  ),
  'remote.log.manager.copy.max.bytes.per.second': long(
    { default: LONG_MAX, min: 1, mode: CLUSTER_WIDE },
    'Maximum average rate at which a broker copies segments to tiered storage.',
  ),
  'remote.log.manager.copy.quota.window.num': int(
    { default: 11, min: 1, effect: PACED },
    'Number of windows over which the rate of copies is measured.',
  ),
  'remote.log.manager.copy.quota.window.size.seconds': int(
    { default: 1, min: 1, effect: PACED },
    'Length of each of these windows.',
  ),
  'remote.log.manager.fetch.max.bytes.per.second': long(
    { default: LONG_MAX, min: 1, mode: CLUSTER_WIDE },
    'Maximum average rate at which a broker downloads from tiered storage.',
  ),
  'remote.log.manager.fetch.quota.window.num': int(
    { default: 11, min: 1 },
    'Number of windows over which the rate of downloads is measured.',
  ),
  'remote.log.manager.fetch.quota.window.size.seconds': int({ default: 1, min: 1 }, 'Length of each of these windows.'),
  'remote.fetch.max.wait.ms': int(
    { default: 500, min: 1, mode: CLUSTER_WIDE },
    'Maximum time that a fetch waits for records from tiered storage.',
  ),
  'remote.list.offsets.request.timeout.ms': long(
    { default: 30000, min: 1, mode: CLUSTER_WIDE },
    'Maximum time for a search by timestamp in tiered storage.',
  ),
  'remote.log.reader.threads': int(
    { default: 10, min: 1, mode: CLUSTER_WIDE },
    'Number of downloads from tiered storage that run at once.',
  ),
  'remote.log.reader.max.pending.tasks': int(
    { default: 100, min: 1, effect: ignored('a read waits for its turn, and never fails because others do') },
    'Number of reads from tiered storage that may wait.',
  ),
  'remote.log.index.file.cache.total.size.bytes': long(
    { default: GIB, min: 1, mode: CLUSTER_WIDE },
    'Memory for the indexes of segments in tiered storage: 64 MiB if it is unset, otherwise from 16 MiB to 1 GiB.',
  ),
  'remote.log.index.file.cache.ttl.ms': long(
    { default: 900000, min: -1 },
    'Time after which an unused index leaves that memory. -1 disables this limit.',
  ),
  'rlmm.config.remote.log.metadata.topic.num.partitions': int(
    { default: 50, min: 1 },
    'Number of partitions with which __remote_log_metadata is created.',
  ),
  'rlmm.config.remote.log.metadata.topic.replication.factor': short(
    { default: 3, min: 1 },
    'Number of replicas with which __remote_log_metadata is created.',
  ),
  'rlmm.config.remote.log.metadata.topic.min.isr': short(
    { default: 2, min: 1 },
    'min.insync.replicas with which __remote_log_metadata is created.',
  ),
  'rlmm.config.remote.log.metadata.topic.retention.ms': long(
    { default: -1, effect: ignored('records of __remote_log_metadata are deleted when no segment needs them') },
    'retention.ms with which __remote_log_metadata is created.',
  ),
  'rlmm.config.remote.log.metadata.consume.wait.ms': long(
    { default: 120000, min: 0, effect: ignored('a task that has waited too long is retried') },
    'Maximum time until a broker has read what it has written to __remote_log_metadata.',
  ),
  'rlmm.config.remote.log.metadata.initialization.retry.max.timeout.ms': long(
    { default: 120000, min: 0, effect: LOADS_UNTIL_DONE },
    'Time after which a broker gives up on __remote_log_metadata.',
  ),
  'rlmm.config.remote.log.metadata.initialization.retry.interval.ms': long(
    { default: 100, min: 0, effect: LOADS_UNTIL_DONE },
    'Time between two attempts to load __remote_log_metadata.',
  ),
  'remote.log.metadata.manager.listener.name': string(
    { default: null, effect: ignored('brokers reach __remote_log_metadata through the inter-broker listener') },
    'Listener through which a broker reaches __remote_log_metadata.',
  ),
  'remote.log.metadata.custom.metadata.max.bytes': int(
    { default: 128, min: 0, effect: ignored('Sluice writes no custom metadata') },
    'Maximum size of what a plug-in adds to the metadata of a segment.',
  ),
  'remote.log.storage.manager.class.path': string(
    { default: null, effect: NO_JAVA },
    'Class path of the plug-in that stores segments.',
  ),
  'remote.log.metadata.manager.class.path': string(
    { default: null, effect: NO_JAVA },
    'Class path of the plug-in that lists them.',
  ),
  'remote.log.storage.manager.class.name': string(
    {
      default: null,
      ...only(
        'io.aiven.kafka.tieredstorage.RemoteStorageManager',
        "Sluice runs no Java classes, and knows only the objects of Aiven's plug-in",
        'Copy the tiered topics to new ones with a client.',
      ),
    },
    'The plug-in with which Kafka stores segments.',
  ),
  'remote.log.metadata.manager.class.name': string(
    {
      default: null,
      ...only(
        'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager',
        'Sluice finds segments only through the topic __remote_log_metadata',
        'Copy the tiered topics to new ones with a client.',
      ),
    },
    'The plug-in with which Kafka lists the segments in tiered storage.',
  ),
  'remote.log.storage.manager.impl.prefix': string(defaultPrefix('rsm.config.'), 'Prefix of the options of the store.'),
  'remote.log.metadata.manager.impl.prefix': string(
    defaultPrefix('rlmm.config.'),
    'Prefix of the options of __remote_log_metadata.',
  ),
  'rsm.config.storage.backend.class': string(
    { default: null, allowed: [AIVEN_S3, AIVEN_FILE_SYSTEM] },
    "The kind of store of Aiven's plug-in. It and the next options apply if sluice.remote.storage.url is unset.",
  ),
  'rsm.config.key.prefix': string({ default: '' }, 'Text before the name of each object.'),
  'rsm.config.storage.root': string({ default: null }, 'Directory of a store in the file system.'),
  'rsm.config.storage.s3.bucket.name': string({ default: null }, 'Name of the bucket.'),
  'rsm.config.storage.s3.region': string({ default: null }, 'Region of the bucket.'),
  'rsm.config.storage.s3.storage.class': string({ default: null }, 'Storage class of uploads.'),
  'rsm.config.storage.s3.endpoint.url': string(
    { default: null, check: endpointUrl },
    'Address of a store that is compatible with S3.',
  ),
  'rsm.config.storage.s3.path.style.access.enabled': bool(
    { default: false },
    "Whether the bucket's name goes into the path, and not into the host name.",
  ),
  'rsm.config.storage.aws.access.key.id': password({}, "Access key for the bucket. Default: as for AWS's tools."),
  'rsm.config.storage.aws.secret.access.key': password({}, 'Secret of that access key.'),
  'rsm.config.compression.enabled': bool(unreadable('compressed'), "Whether Aiven's plug-in compresses segments."),
  'rsm.config.encryption.enabled': bool(unreadable('encrypted'), "Whether Aiven's plug-in encrypts segments."),
} as const;
