import { useState } from 'preact/hooks';
import type { BrokerDetails, DrainCheck, StartedDrain } from '../../../api/api-types.ts';
import { navigate } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog, CopyBox } from '../../components/dialog.tsx';
import { Loaded, Message } from '../../components/messages.tsx';
import { Section } from '../../components/page.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

/** The check reads the metadata of all topics. */
const REFRESH_MS = 15_000;

/** Offers to move all replicas off a broker, or says why that is impossible. */
export function DrainSection({ broker: { id, replicas } }: { broker: BrokerDetails }) {
  const url = buildUrl(['api', 'brokers', String(id), 'drain']);
  const check = useResource<DrainCheck>(url, REFRESH_MS);
  const [isOpen, setOpen] = useState(false);
  const command = commands.value.drainBroker(id);
  const button = (
    <Button isDisabled={replicas === 0 || check.data?.obstacle !== null} onClick={() => setOpen(true)}>
      Drain broker
    </Button>
  );
  return (
    <Section title="Drain" aside={allowsChanges() && button}>
      {check.data?.warning && (
        <Message tone="warning">
          <p>{check.data.warning}</p>
        </Message>
      )}
      <Loaded resource={check}>
        {({ obstacle, warning }) => {
          if (replicas === 0) return warning === null && <p class="quiet">The broker has no replicas.</p>;
          if (obstacle === null) return <CopyBox label="To move all replicas off this broker" text={command} />;
          return (
            <Message tone="quiet">
              <p>{visibleText(`This broker cannot be drained: ${obstacle}`)}</p>
            </Message>
          );
        }}
      </Loaded>
      {isOpen && (
        <ChangeDialog
          title={`Drain broker ${id}`}
          action="Start draining"
          isWide
          command={command}
          change={{ method: 'POST', url }}
          onApplied={() => navigate('/brokers')}
          done={({ partitions }: StartedDrain) => `Started moving ${plural(partitions, 'replica')} off broker ${id}.`}
          onClose={() => setOpen(false)}
        />
      )}
    </Section>
  );
}
