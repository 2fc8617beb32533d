import { type ComponentChildren, type ComponentType, toChildArray } from 'preact';
import { useState } from 'preact/hooks';
import { location } from '../browser/location.ts';
import { useResource } from '../browser/resource.ts';
import { allowsChanges } from '../browser/session.ts';
import { matchesFilter } from '../model/rows.ts';
import { visibleLine } from '../model/visible-text.ts';
import { Button } from './controls.tsx';
import { Feature, type FeatureName, hasFeature } from './feature.tsx';
import { FilterBar } from './filter-bar.tsx';
import { Empty, Loaded } from './messages.tsx';
import { Page } from './page.tsx';
import { actionColumn, type Column, Table } from './table.tsx';
import { Name } from './text.tsx';

export interface FormProps<Row> {
  /** The row to change; undefined to create one. */
  readonly row?: Row;
  readonly onClose: () => void;
}

export interface DeleteProps<Row> {
  readonly row: Row;
  readonly onClose: () => void;
}

interface EditableListProps<Row> {
  readonly title: string;
  readonly feature: FeatureName;
  /** The noun for one row, such as `user`. */
  readonly noun: string;
  /** Explains the purpose of the list when it is empty. */
  readonly purpose: string;
  /** The first column. A click on it opens the form. */
  readonly first: { readonly title: string; readonly text: (row: Row) => string };
  readonly others: readonly Column<Row>[];
  readonly rowKey: (row: Row) => string;
  /** Rows with the same value are counted once. Default: `rowKey`. */
  readonly countKey?: (row: Row) => string;
  readonly form: ComponentType<FormProps<Row>>;
  readonly deletion: ComponentType<DeleteProps<Row>>;
}

type Open<Row> = { readonly kind: 'form'; readonly row?: Row } | { readonly kind: 'delete'; readonly row: Row };

/** A page with a list whose rows can be created, changed and deleted. */
export function EditableList<Row extends object>(props: EditableListProps<Row>) {
  const { title, feature, noun, form: Form, deletion: Deletion } = props;
  const [open, setOpen] = useState<Open<Row>>();
  const onClose = (): void => setOpen(undefined);
  const create: ComponentChildren =
    hasFeature(feature) && allowsChanges() ? (
      <Button kind="primary" onClick={() => setOpen({ kind: 'form' })}>
        Create {noun}
      </Button>
    ) : undefined;
  return (
    <Page title={title} actions={create}>
      <Feature name={feature}>
        <LoadedRows {...props} onOpen={setOpen} />
      </Feature>
      {open?.kind === 'form' && <Form row={open.row} onClose={onClose} />}
      {open?.kind === 'delete' && <Deletion row={open.row} onClose={onClose} />}
    </Page>
  );
}

interface RowsProps<Row> extends EditableListProps<Row> {
  readonly onOpen: (open: Open<Row>) => void;
}

function columnsOf<Row>({ first, others, noun, onOpen }: RowsProps<Row>): Column<Row>[] {
  return [
    {
      id: 'name',
      title: first.title,
      wraps: true,
      sortBy: first.text,
      render: (row) =>
        allowsChanges() ? (
          <button type="button" class="text-button" onClick={() => onOpen({ kind: 'form', row })}>
            <Name>{first.text(row)}</Name>
          </button>
        ) : (
          <Name>{first.text(row)}</Name>
        ),
    },
    ...others,
    actionColumn<Row>(
      'Delete',
      '4.5rem',
      (row) => onOpen({ kind: 'delete', row }),
      (row) => `Delete ${noun} ${visibleLine(first.text(row))}`,
    ),
  ];
}

/** The text and tooltips of rendered cells, so that the filter matches what the user sees. */
function textOf(cells: ComponentChildren): string {
  return toChildArray(cells)
    .map((cell) => {
      if (typeof cell !== 'object') return cell;
      const { children, title = '' } = cell.props as { children?: ComponentChildren; title?: string };
      return `${textOf(children)} ${title}`;
    })
    .join(' ');
}

function LoadedRows<Row extends object>(props: RowsProps<Row>) {
  const { title, feature, noun, purpose, first, others, rowKey, countKey = rowKey } = props;
  const countOf = (rows: readonly Row[]): number => new Set(rows.map(countKey)).size;
  const all = useResource<Row[]>(`/api/${feature}`);
  const { filter = '' } = location.value.query;
  return (
    <Loaded resource={all}>
      {(rows) => {
        if (rows.length === 0) {
          return (
            <Empty title={`There are no ${noun}s yet`}>
              <p class="quiet">{purpose}</p>
            </Empty>
          );
        }
        const cellsOf = (row: Row) => [visibleLine(first.text(row)), ...others.map(({ render }) => render(row))];
        const shown = rows.filter((row) => filter === '' || matchesFilter(textOf(cellsOf(row)), filter));
        return (
          <>
            <FilterBar label="Filter" noun={noun} shown={countOf(shown)} total={countOf(rows)} />
            <Table
              label={title}
              rows={shown}
              columns={columnsOf(props)}
              rowKey={rowKey}
              defaultSort="name"
              empty={<Empty title={`No ${noun} matches`} />}
            />
          </>
        );
      }}
    </Loaded>
  );
}
