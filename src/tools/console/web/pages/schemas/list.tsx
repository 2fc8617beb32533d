import { useState } from 'preact/hooks';
import type { SubjectList, SubjectSummary } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands, session } from '../../browser/session.ts';
import { useSettled } from '../../browser/settled.ts';
import { Button, Check, SearchInput } from '../../components/controls.tsx';
import { CopyBox } from '../../components/dialog.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { Page, Toolbar } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Tag } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { formatCount, plural, UNKNOWN } from '../../model/format.ts';
import { typeName } from '../../model/schema-text.ts';
import { buildUrl } from '../../model/url.ts';
import { SubjectLink } from './link.tsx';
import { RegisterDialog } from './register.tsx';

/** Each refresh makes one registry request per row. */
const REFRESH_MS = 30_000;

const COLUMNS: readonly Column<SubjectSummary>[] = [
  {
    id: 'name',
    title: 'Subject',
    render: ({ name, isDeleted }) => (
      <>
        {isDeleted && <Tag>Deleted</Tag>} <SubjectLink subject={name} />
      </>
    ),
  },
  { id: 'type', title: 'Format', width: '8rem', render: ({ latest }) => (latest ? typeName(latest.type) : UNKNOWN) },
  {
    id: 'version',
    title: 'Latest version',
    width: '8rem',
    isNumber: true,
    from: 'tablet',
    render: ({ latest }) => latest?.version ?? UNKNOWN,
  },
  {
    id: 'id',
    title: 'Id',
    width: '7rem',
    isNumber: true,
    from: 'tablet',
    render: ({ latest }) => latest?.id ?? UNKNOWN,
  },
];

export function SubjectsPage() {
  const { filter = '', page, deleted } = location.value.query;
  const list = useResource<SubjectList>(
    useSettled(buildUrl(['api', 'subjects'], { filter, page, deleted })),
    REFRESH_MS,
  );
  const [isRegistering, setRegistering] = useState(false);
  if (list.data?.hasRegistry === false) return <NoRegistry />;
  const register = allowsChanges() && (
    <Button kind="primary" onClick={() => setRegistering(true)}>
      Register schema
    </Button>
  );
  return (
    <Page title="Schemas" actions={register}>
      {isBuiltIn() && <Coverage of={['topics']} />}
      <Toolbar>
        <SearchInput
          label="Filter by name"
          value={filter}
          onInput={(value) => setQuery({ filter: value, page: undefined })}
        />
        <Check
          label="Deleted subjects"
          isChecked={deleted === '1'}
          onChange={(isOn) => setQuery({ deleted: isOn ? '1' : undefined, page: undefined })}
        />
        <span class="end quiet" role="status">
          {list.data && plural(list.data.matching, 'subject')}
        </span>
      </Toolbar>
      <Loaded resource={list}>{(data) => <Subjects list={data} page={Number(page ?? 0)} filter={filter} />}</Loaded>
      {isRegistering && <RegisterDialog onClose={() => setRegistering(false)} />}
    </Page>
  );
}

/** The built-in registry lists a subject if the user may describe its topic. */
function isBuiltIn(): boolean {
  return session.value?.registry === undefined;
}

function Subjects({ list, page, filter }: { list: SubjectList; page: number; filter: string }) {
  const { subjects, matching, pageSize } = list;
  if (matching === 0) {
    return (
      <EmptyOrHidden
        of={isBuiltIn() ? ['topics'] : []}
        title={filter === '' ? 'There are no subjects yet' : 'No subject matches'}
        hiddenTitle={filter === '' ? 'No subjects are visible to you' : 'No subject that you can see matches'}
      >
        {filter === '' && <p class="quiet">Serializers register their schema when they send their first record.</p>}
      </EmptyOrHidden>
    );
  }
  const pages = Math.ceil(matching / pageSize);
  return (
    <>
      <Table label="Subjects" rows={subjects} columns={COLUMNS} rowKey={({ name }) => name} />
      {(pages > 1 || page > 0) && (
        <Toolbar>
          <Button isDisabled={page === 0} onClick={() => setQuery({ page: String(Math.min(page, pages) - 1) })}>
            Previous
          </Button>
          <Button isDisabled={page + 1 >= pages} onClick={() => setQuery({ page: String(page + 1) })}>
            Next
          </Button>
          <span class="quiet">
            Page {formatCount(page + 1)} of {formatCount(pages)}
          </span>
        </Toolbar>
      )}
    </>
  );
}

function NoRegistry() {
  return (
    <Page title="Schemas">
      <Empty title="No schema registry is configured">
        <p class="quiet">With a registry, records in Avro, Protobuf and JSON Schema are shown as JSON.</p>
      </Empty>
      <CopyBox
        label="Enable the built-in registry: add this to server.properties, and restart the brokers"
        text="sluice.schema.registry.enable=true"
      />
      <CopyBox label="Or start a console for another registry" text={commands.value.startConsole('http://HOST:8081')} />
    </Page>
  );
}
