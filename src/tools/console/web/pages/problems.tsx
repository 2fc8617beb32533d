/** The health findings on the overview, grouped by root cause. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Incident, incidentsOf, sharesAdvice } from '../../../inspect/checks/incidents.ts';
import type { Overview, Problem, Quorum } from '../../api/api-types.ts';
import type { Resource } from '../browser/resource.ts';
import { Button } from '../components/controls.tsx';
import { CheckAge } from '../components/data-age.tsx';
import { CopyBox } from '../components/dialog.tsx';
import { Loaded, Message } from '../components/messages.tsx';
import { Section } from '../components/page.tsx';
import { Link, Remedy, type Tone } from '../components/text.tsx';
import { useSeesAll } from '../components/visibility.tsx';
import { groupByKind, type Kind, sharedAdvice } from '../model/finding-kinds.ts';
import { plural } from '../model/format.ts';
import { recordUrl } from '../model/url.ts';
import { visibleText } from '../model/visible-text.ts';

const TONES: Readonly<Record<Problem['severity'], Tone>> = { error: 'bad', warning: 'warning', note: 'quiet' };

const MAX_UNFOLDED = 5;

interface ProblemsProps {
  readonly problems: Resource<Problem[]>;
  readonly overview: Resource<Overview>;
  readonly quorum: Quorum | undefined;
}

/**
 * Reloads the findings as soon as cluster health changes, and never shows an all-clear that contradicts the overview's
 * metrics.
 */
export function Problems({ problems, overview, quorum }: ProblemsProps) {
  const troubled = quorum?.voters.filter(({ state }) => state !== 'leader' && state !== 'follower') ?? [];
  const hasQuorumTrouble = troubled.length > 0 || typeof quorum?.problem === 'string';
  const key = JSON.stringify([overview.data?.healthKey, hasQuorumTrouble, troubled.map(({ id }) => id)]);
  const [checkedKey, setCheckedKey] = useState<string>();
  useEffect(() => void problems.reload().then(() => setCheckedKey(key)), [key]);
  const isCurrent = checkedKey === key;
  const { unavailablePartitions = 0, underReplicatedPartitions = 0 } = overview.data ?? {};
  const hasTrouble = unavailablePartitions + underReplicatedPartitions > 0 || hasQuorumTrouble;
  const isClear = isCurrent && !hasTrouble && overview.error === undefined && problems.error === undefined;
  const seesAll = useSeesAll('topics', 'groups');
  const age = <CheckAge readAt={problems.readAt} />;
  return (
    <Loaded resource={{ ...problems, readAt: undefined }}>
      {(found) => {
        if (found.length > 0)
          return (
            <Incidents
              incidents={incidentsOf(found)}
              aside={isCurrent ? age : <span class="quiet">Checking again</span>}
            />
          );
        if (isClear)
          return (
            <Message tone="good" action={age}>
              No problems found{!seesAll && ' in what you have permission to see'}.
            </Message>
          );
        return <Message tone="quiet">Checking the cluster.</Message>;
      }}
    </Loaded>
  );
}

/** The findings on the page of a topic or a group. */
export function ProblemMessages({ problems = [] }: { problems: readonly Problem[] | undefined }) {
  return (
    <>
      {problems.map((problem) => (
        <Message key={problem.check} tone={TONES[problem.severity]}>
          <p>{visibleText(problem.message)}</p>
          <Advice problem={problem} />
        </Message>
      ))}
    </>
  );
}

function Incidents({ incidents, aside }: { incidents: readonly Incident<Problem>[]; aside: ComponentChildren }) {
  return (
    <Section title={plural(incidents.length, 'finding')} aside={aside}>
      <ul class="messages">
        {groupByKind(incidents).map((each) =>
          'findings' in each ? (
            <li key={`${each.check} ${each.severity}`}>
              <FindingsOfKind kind={each} />
            </li>
          ) : (
            <li key={each.causes[0]!.incident ?? each.causes[0]!.message}>
              <IncidentMessage incident={each} />
            </li>
          ),
        )}
      </ul>
    </Section>
  );
}

function IncidentMessage({ incident: { severity, causes, effects } }: { incident: Incident<Problem> }) {
  return (
    <Message tone={TONES[severity]}>
      {causes.map((cause, index) => (
        <>
          <p class={effects.length > 0 ? 'cause' : undefined}>{visibleText(cause.message)}</p>
          {!sharesAdvice(causes, index) && <Advice problem={cause} />}
        </>
      ))}
      {effects.length > 0 && <Effects effects={effects} />}
    </Message>
  );
}

/** Lists the findings, and gives the advice that they share once. */
function FindingsOfKind({ kind: { title, severity, findings } }: { kind: Kind }) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? findings : findings.slice(0, MAX_UNFOLDED);
  return (
    <Message tone={TONES[severity]}>
      <p class="cause">
        {title} ({findings.length})
      </p>
      {sharedAdvice(shown).map(({ own, shared }, at, all) => (
        <>
          <ul class="findings" aria-label={title}>
            {own.map((finding, index) => (
              <li key={index}>
                {finding.remedy === null && !finding.commands?.length && !finding.records?.length ? (
                  visibleText(finding.message)
                ) : (
                  <details>
                    <summary>{visibleText(finding.message)}</summary>
                    <Advice problem={finding} />
                  </details>
                )}
              </li>
            ))}
          </ul>
          {at === all.length - 1 && shown.length < findings.length && (
            <Button onClick={() => setShowsAll(true)}>{`Show ${findings.length - shown.length} more`}</Button>
          )}
          <Advice problem={shared} />
        </>
      ))}
    </Message>
  );
}

/** Fixing the cause also resolves its effects, so their advice is collapsed. */
function Effects({ effects }: { effects: readonly Problem[] }) {
  return (
    <>
      <p class="effects-title">Effects</p>
      <ul class="effects" aria-label="Effects">
        {effects.map((effect) => (
          <li key={`${effect.check} ${effect.broker}`}>
            {effect.remedy === null ? (
              visibleText(effect.message)
            ) : (
              <details>
                <summary>{visibleText(effect.message)}</summary>
                <Advice problem={effect} />
              </details>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

function Advice({
  problem: { remedy, commands = [], records = [] },
}: {
  problem: Pick<Problem, 'remedy' | 'commands' | 'records'>;
}) {
  return (
    <>
      {remedy !== null && (
        <p class="quiet">
          <Remedy text={remedy} />
        </p>
      )}
      {records.map((record) => (
        <p key={`${record.partition} ${record.topic}`}>
          <Link href={recordUrl(record.topic, record.partition, String(record.offset))}>
            Show offset {record.offset} of {record.topic}-{record.partition}
          </Link>
        </p>
      ))}
      {commands.map((command) => (
        <CopyBox key={command} label="Command" text={command} />
      ))}
    </>
  );
}
