import { useState } from 'preact/hooks';
import type { Broker } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { Loaded } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { Table } from '../../components/table.tsx';
import { Coverage } from '../../components/visibility.tsx';
import { BalancerSection } from './balancer.tsx';
import { ChooseTopicDialog } from './choose-topic.tsx';
import { BROKER_COLUMNS } from './columns.tsx';
import { ReassignDialog } from './reassign.tsx';
import { Reassignments } from './reassignments.tsx';

export function BrokersPage() {
  const brokers = useResource<Broker[]>('/api/brokers');
  const [isChoosing, setChoosing] = useState(false);
  const [topic, setTopic] = useState<string>();
  return (
    <Page title="Brokers" actions={allowsChanges() && <Button onClick={() => setChoosing(true)}>Move replicas</Button>}>
      <Coverage of={['topics']} />
      <Loaded resource={brokers}>
        {(rows) => (
          <Table
            label="Brokers"
            rows={rows}
            columns={BROKER_COLUMNS}
            rowKey={({ id }) => String(id)}
            defaultSort="id"
          />
        )}
      </Loaded>
      <Reassignments brokers={brokers.data} />
      <BalancerSection />
      {isChoosing && (
        <ChooseTopicDialog
          title="Move replicas"
          onChoose={(name) => {
            setChoosing(false);
            setTopic(name);
          }}
          onClose={() => setChoosing(false)}
        />
      )}
      {topic !== undefined && <ReassignDialog topic={topic} onClose={() => setTopic(undefined)} />}
    </Page>
  );
}
