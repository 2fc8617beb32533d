import type { ChangedLine, SchemaVersion, SubjectDetails, SubjectSetting } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { ChangedLines, JsonText, PlainText } from '../../components/code.tsx';
import { Select } from '../../components/controls.tsx';
import { Empty, Loaded, Message } from '../../components/messages.tsx';
import { type Fact, Facts, Page } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { type Tab, Tabs } from '../../components/tabs.tsx';
import { Link, Name, Tag } from '../../components/text.tsx';
import { formatCount, UNKNOWN } from '../../model/format.ts';
import { typeName } from '../../model/schema-text.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { SubjectActions } from './actions.tsx';
import { SubjectLink } from './link.tsx';

const TABS: readonly Tab<SubjectDetails>[] = [
  ['', 'Schema', (subject) => <Schema subject={subject} />],
  ['versions', 'Versions', (subject) => <Versions subject={subject} />],
  ['differences', 'Differences', (subject) => <Differences subject={subject} />],
];

const REFRESH_MS = 12_000;
/** The dropdown only lists versions near the selected one. The Versions tab links to all of them. */
const NEARBY_VERSIONS = 100;

export function SubjectPage({ params }: { params: Query }) {
  const { name = '', tab = '' } = params;
  const subject = useResource<SubjectDetails>(buildUrl(['api', 'subjects', name]), REFRESH_MS);
  const { version } = location.value.query;
  return (
    <Page
      title={name}
      parent={{ title: 'Schemas', href: '/schemas' }}
      actions={subject.data && <SubjectActions subject={subject.data} version={shownVersion(subject.data)} />}
    >
      <Tabs label="Subject" tabs={TABS} current={tab} path={['schemas', name]} query={{ version }} resource={subject} />
    </Page>
  );
}

function shownVersion({ versions, deletedVersions }: SubjectDetails): number {
  return Number(location.value.query['version']) || (versions.at(-1) ?? deletedVersions.at(-1) ?? 1);
}

function allVersions({ versions, deletedVersions }: SubjectDetails): number[] {
  return [...versions, ...deletedVersions].sort((left, right) => right - left);
}

function settingText(setting: SubjectSetting | null): string {
  return setting === null ? UNKNOWN : `${setting.value}${setting.isInherited ? ' (registry default)' : ''}`;
}

function Schema({ subject }: { subject: SubjectDetails }) {
  const version = shownVersion(subject);
  const schema = useResource<SchemaVersion>(
    buildUrl(['api', 'subjects', subject.name, 'versions', String(version)]),
    Infinity,
  );
  return (
    <>
      <Facts
        facts={[
          ['Versions', formatCount(subject.versions.length)],
          ['Compatibility', settingText(subject.compatibility)],
          ['Mode', settingText(subject.mode)],
        ]}
      />
      <div class="filters">
        <VersionSelect label="Version" parameter="version" subject={subject} value={version} />
      </div>
      {subject.deletedVersions.includes(version) && (
        <Message tone="warning">
          <p>This version is deleted. Records with its id can still be read.</p>
        </Message>
      )}
      <Loaded resource={schema}>
        {(data) => (
          <>
            <Facts facts={factsOf(data)} />
            <section class="data" aria-label="Schema">
              {data.type === 'PROTOBUF' ? <PlainText text={data.schema} /> : <JsonText json={data.schema} />}
            </section>
          </>
        )}
      </Loaded>
    </>
  );
}

function factsOf({ type, id, references, referencedBy }: SchemaVersion): Fact[] {
  const facts: Fact[] = [
    ['Format', typeName(type)],
    ['Id', id],
  ];
  const targets = references.map((each) => (
    <div key={each.name}>
      <Name>{each.name}</Name>: <SubjectLink subject={each.subject} version={each.version} />
    </div>
  ));
  const users = referencedBy.map((each) => (
    <div key={`${each.version} ${each.subject}`}>
      <SubjectLink {...each} />
    </div>
  ));
  if (targets.length > 0) facts.push(['References', targets]);
  if (users.length > 0) facts.push(['Referenced by', users]);
  return facts;
}

interface VersionSelectProps {
  readonly label: string;
  /** The query parameter that stores the selection. */
  readonly parameter: string;
  readonly subject: SubjectDetails;
  readonly value: number;
}

function VersionSelect({ label, parameter, subject, value }: VersionSelectProps) {
  const all = allVersions(subject);
  const at = Math.max(0, all.indexOf(value));
  const deleted = new Set(subject.deletedVersions);
  return (
    <Select
      label={label}
      value={String(value)}
      options={all
        .slice(Math.max(0, at - NEARBY_VERSIONS), at + NEARBY_VERSIONS)
        .map((each) => [String(each), deleted.has(each) ? `${each} (deleted)` : String(each)] as const)}
      onChange={(chosen) => setQuery({ [parameter]: chosen })}
    />
  );
}

function Versions({ subject }: { subject: SubjectDetails }) {
  const all = allVersions(subject);
  const deleted = new Set(subject.deletedVersions);
  const columns: readonly Column<number>[] = [
    {
      id: 'version',
      title: 'Version',
      width: '12rem',
      render: (version) => (
        <>
          <Link href={buildUrl(['schemas', subject.name], { version: String(version) })}>{version}</Link>{' '}
          {version === subject.versions.at(-1) && <Tag>Latest</Tag>}
          {deleted.has(version) && <Tag>Deleted</Tag>}
        </>
      ),
    },
    {
      id: 'differences',
      title: 'Differences',
      render: (version) =>
        version !== all.at(-1) && (
          <Link href={buildUrl(['schemas', subject.name, 'differences'], { version: String(version) })}>
            Compare with previous version
          </Link>
        ),
    },
  ];
  return <Table label="Versions" rows={all} columns={columns} rowKey={String} />;
}

function Differences({ subject }: { subject: SubjectDetails }) {
  const all = allVersions(subject);
  const to = shownVersion(subject);
  const from = Number(location.value.query['from']) || (all.find((each) => each < to) ?? to);
  const url = buildUrl(['api', 'subjects', subject.name, 'differences'], { from: String(from), to: String(to) });
  const lines = useResource<ChangedLine[]>(all.length < 2 ? undefined : url, Infinity);
  if (all.length < 2) return <Empty title="This subject has only one version" />;
  return (
    <>
      <div class="filters">
        <VersionSelect label="From version" parameter="from" subject={subject} value={from} />
        <VersionSelect label="To version" parameter="version" subject={subject} value={to} />
      </div>
      <Loaded resource={lines}>
        {(data) =>
          data.every(({ change }) => change === 'same') ? (
            <Empty title="These versions are identical" />
          ) : (
            <ChangedLines lines={data} />
          )
        }
      </Loaded>
    </>
  );
}
