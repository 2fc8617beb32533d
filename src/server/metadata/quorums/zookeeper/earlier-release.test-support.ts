/**
 * The persistent znodes of a cluster of two stopped brokers, written by an earlier release of Sluice that had its own
 * format of /feature. Never change them: every later release must load them.
 */
export const EARLIER_ZNODES: Readonly<Record<string, string>> = {
  '/admin': '',
  '/admin/delete_topics': '',
  '/brokers': '',
  '/brokers/ids': '',
  '/brokers/seqid': '',
  '/brokers/topics': '',
  '/brokers/topics/orders':
    '{"version":3,"topic_id":"ET-zwhRbT4Giq31Iygld7g","partitions":{"0":[1,2],"1":[2,1]},"adding_replicas":{},"removing_replicas":{}}',
  '/brokers/topics/orders/partitions': '',
  '/brokers/topics/orders/partitions/0': '',
  '/brokers/topics/orders/partitions/0/state':
    '{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1],"partition_epoch":1,"directories":["A6osR4WDTf6hG1suZO_30A","xaM1_g7NRgS5SA6_sZlTIw"]}',
  '/brokers/topics/orders/partitions/1': '',
  '/brokers/topics/orders/partitions/1/state':
    '{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":1,"isr":[1],"partition_epoch":1,"directories":["xaM1_g7NRgS5SA6_sZlTIw","A6osR4WDTf6hG1suZO_30A"]}',
  '/brokers/topics/single':
    '{"version":3,"topic_id":"upUvyp1CT6q8ujbwjht6cA","partitions":{"0":[2]},"adding_replicas":{},"removing_replicas":{}}',
  '/brokers/topics/single/partitions': '',
  '/brokers/topics/single/partitions/0': '',
  '/brokers/topics/single/partitions/0/state':
    '{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":1,"isr":[],"partition_epoch":1,"directories":["xaM1_g7NRgS5SA6_sZlTIw"],"eligible_leader_replicas":[2],"last_known_elr":[2]}',
  '/brokers/topics/two':
    '{"version":3,"topic_id":"3tF6u7yTSzKf68qNkpFKfw","partitions":{"0":[1,2]},"adding_replicas":{},"removing_replicas":{}}',
  '/brokers/topics/two/partitions': '',
  '/brokers/topics/two/partitions/0': '',
  '/brokers/topics/two/partitions/0/state':
    '{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1],"partition_epoch":1,"directories":["A6osR4WDTf6hG1suZO_30A","xaM1_g7NRgS5SA6_sZlTIw"],"eligible_leader_replicas":[2]}',
  '/cluster': '',
  '/cluster/id': '{"version":"1","id":"ruzxcxJeTVu_rUVBwQPk9A"}',
  '/config': '',
  '/config/brokers': '',
  '/config/brokers/<default>': '{"version":1,"config":{"min.insync.replicas":"1"}}',
  '/config/changes': '',
  '/config/client-metrics': '',
  '/config/clients': '',
  '/config/groups': '',
  '/config/ips': '',
  '/config/topics': '',
  '/config/topics/orders': '{"version":1,"config":{"retention.ms":"5000"}}',
  '/config/topics/two': '{"version":1,"config":{"min.insync.replicas":"2"}}',
  '/config/users': '',
  '/consumers': '',
  '/controller_epoch': '1',
  '/feature':
    '{"version":2,"status":1,"features":{"metadata.version":30,"group.version":1,"eligible.leader.replicas.version":1}}',
  '/isr_change_notification': '',
  '/latest_producer_id_block': '{"version":1,"broker":-1,"block_start":"1000","block_end":"1999"}',
  '/log_dir_event_notification': '',
  '/sluice': '',
  '/sluice/brokers': '',
  '/sluice/brokers/1':
    '{"version":1,"id":1,"epoch":218,"incarnationId":"awHQpiEaR6GeomOjn0TkLA","endpoints":[{"name":"PLAINTEXT","host":"127.0.0.1","port":29091,"securityProtocol":0}],"features":[{"name":"eligible.leader.replicas.version","minSupportedVersion":0,"maxSupportedVersion":1},{"name":"group.version","minSupportedVersion":0,"maxSupportedVersion":1},{"name":"metadata.version","minSupportedVersion":7,"maxSupportedVersion":30}],"rack":null,"fenced":false,"inControlledShutdown":false,"logDirs":["A6osR4WDTf6hG1suZO_30A"],"cordonedLogDirs":[]}',
  '/sluice/brokers/2':
    '{"version":1,"id":2,"epoch":221,"incarnationId":"sswHz1idSCim5DFSwOqrdA","endpoints":[{"name":"PLAINTEXT","host":"127.0.0.1","port":29092,"securityProtocol":0}],"features":[{"name":"eligible.leader.replicas.version","minSupportedVersion":0,"maxSupportedVersion":1},{"name":"group.version","minSupportedVersion":0,"maxSupportedVersion":1},{"name":"metadata.version","minSupportedVersion":7,"maxSupportedVersion":30}],"rack":null,"fenced":true,"inControlledShutdown":true,"logDirs":["xaM1_g7NRgS5SA6_sZlTIw"],"cordonedLogDirs":[]}',
  '/sluice/carried': '',
  '/sluice/commit': '{"version":1,"controller_epoch":1,"offset":4294967319}',
  '/brokers/topics/moving':
    '{"version":3,"topic_id":"eFx6YcVvQ0uKqRkNvmJ0jg","partitions":{"0":[1,2,3]},"adding_replicas":{"0":[3]},"removing_replicas":{"0":[1]}}',
  '/brokers/topics/moving/partitions': '',
  '/brokers/topics/moving/partitions/0': '',
  '/brokers/topics/moving/partitions/0/state':
    '{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":4,"isr":[2],"leader_recovery_state":1,"partition_epoch":9,"directories":["A6osR4WDTf6hG1suZO_30A","xaM1_g7NRgS5SA6_sZlTIw","AAAAAAAAAAAAAAAAAAAAAA"],"eligible_leader_replicas":[1]}',
  '/config/groups/a%20group': '{"version":1,"config":{"consumer.session.timeout.ms":"50000"}}',
};
