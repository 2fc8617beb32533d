import { useEffect, useState } from 'preact/hooks';
import type { BrokerDetails, DrainCheck, DrainRequest, StartedDrain } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button, Check } from '../../components/controls.tsx';
import { ChangeDialog, CopyBox } from '../../components/dialog.tsx';
import { Loaded, Message } from '../../components/messages.tsx';
import { Section } from '../../components/page.tsx';
import { Link, Remedy } from '../../components/text.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

/** The check reads the metadata of all topics. */
const REFRESH_MS = 15_000;
const MOVING_REFRESH_MS = 2000;
const CORDON = { set: { 'cordoned.log.dirs': '*' } };

interface StepProps {
  readonly id: number;
  readonly check: DrainCheck;
}

/** Leads through decommissioning a broker: shows the next step, or what prevents it. */
export function DrainSection({ broker: { id, replicas, isFenced } }: { broker: BrokerDetails }) {
  const resource = useResource<DrainCheck>(urlOf(id), REFRESH_MS);
  const { data: check, reload } = resource;
  useResource(check?.moving ? urlOf(id) : undefined, MOVING_REFRESH_MS);
  // Keep up with the rest of the page, which refreshes more often.
  useEffect(() => void (check && reload()), [replicas, isFenced]);
  const [isOpen, setOpen] = useState(false);
  const canDrain = check !== undefined && check.movable > 0 && check.moving === 0 && check.obstacle === null;
  const button = (
    <Button isDisabled={!canDrain} onClick={() => setOpen(true)}>
      Drain broker
    </Button>
  );
  return (
    <Section title="Drain" aside={allowsChanges() && button}>
      {check?.warnings.map((warning) => (
        <Message key={warning} tone="warning">
          <p>{visibleText(warning)}</p>
        </Message>
      ))}
      <Loaded resource={resource}>{(loaded) => <NextStep id={id} check={loaded} />}</Loaded>
      {isOpen && check && <DrainDialog id={id} check={check} onClose={() => setOpen(false)} />}
    </Section>
  );
}

function urlOf(id: number): string {
  return buildUrl(['api', 'brokers', String(id), 'drain']);
}

function NextStep({ id, check }: StepProps) {
  const { movable, moving, obstacle, warnings } = check;
  if (moving > 0) {
    return (
      <p>
        {plural(moving, 'replica is', 'replicas are')} moving off this broker.{' '}
        <Link href="/brokers">Show the progress</Link>
      </p>
    );
  }
  if (obstacle !== null) {
    return (
      <Message tone="quiet">
        <p>{visibleText(`This broker cannot be drained: ${obstacle}`)}</p>
      </Message>
    );
  }
  if (movable === 0) return warnings.length === 0 ? <AfterDrain id={id} check={check} /> : null;
  const label = `To move ${warnings.length === 0 ? 'all' : 'the other'} replicas off this broker`;
  return <CopyBox label={label} text={commands.value.drainBroker(id)} />;
}

function AfterDrain({ id, check: { isRunning, canCordon, voterWarning } }: StepProps) {
  const [isCordoning, setCordoning] = useState(false);
  const onCordon = () => setCordoning(true);
  return (
    <>
      <p>The broker has no replicas.</p>
      {canCordon && (
        <Message tone="quiet" action={allowsChanges() && <Button onClick={onCordon}>Cordon broker</Button>}>
          <p>The broker is not cordoned, so it can still get new replicas.</p>
        </Message>
      )}
      {voterWarning !== null && (
        <Message tone="warning">
          <p>
            <Remedy text={voterWarning} />
          </p>
        </Message>
      )}
      <CopyBox
        label={`To remove the broker from the cluster${isRunning ? ', stop it and then run' : ''}`}
        text={commands.value.unregisterBroker(id)}
      />
      {isCordoning && (
        <ChangeDialog
          title={`Cordon broker ${id}`}
          action="Cordon"
          command={cordonCommand(id)}
          change={{ method: 'PATCH', url: buildUrl(['api', 'configs', 'broker', String(id)]), body: CORDON }}
          done={`Cordoned broker ${id}.`}
          onClose={() => setCordoning(false)}
        />
      )}
    </>
  );
}

function cordonCommand(id: number): string {
  return commands.value.changeConfigs('broker', String(id), CORDON);
}

function DrainDialog({ id, check: { canCordon }, onClose }: StepProps & { readonly onClose: () => void }) {
  const [wantsCordon, setWantsCordon] = useState(true);
  const body: DrainRequest = { cordon: canCordon && wantsCordon };
  return (
    <ChangeDialog
      title={`Drain broker ${id}`}
      action="Start draining"
      isWide
      command={[...(body.cordon ? [cordonCommand(id)] : []), commands.value.drainBroker(id)].join(' && ')}
      change={{ method: 'POST', url: urlOf(id), body }}
      done={({ partitions, leftBehind }: StartedDrain) => {
        const rest = leftBehind === 0 ? '' : ` It keeps ${plural(leftBehind, 'replica')} without a leader.`;
        return `Started moving ${plural(partitions, 'replica')} off broker ${id}.${rest}`;
      }}
      onClose={onClose}
    >
      {canCordon && <Check label="Cordon the broker" isChecked={wantsCordon} onChange={setWantsCordon} />}
    </ChangeDialog>
  );
}
