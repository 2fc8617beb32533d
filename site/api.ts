/** Writes the API reference from the declarations of the built package. */
import { join, relative, sep } from 'node:path';
import {
  Application,
  Converter,
  type DeclarationReflection,
  type ProjectReflection,
  ReflectionKind,
  type TypeDocOptions,
} from 'typedoc';
import { load as loadMarkdown, MarkdownPageEvent, type PluginOptions } from 'typedoc-plugin-markdown';
import { FULL_ENTRIES } from '../scripts/build/packages.ts';
import { scopeNames } from '../scripts/release/scoped-pages.ts';
import { PAGES, ROOT } from './paths.ts';
import { PUBLICATION } from './publication.ts';

const TYPES = join(ROOT, 'dist', 'commonjs', 'types');
const MIN_METHODS = 200;

export interface ApiPage {
  /** Of an export, or of an entry point such as `sluice/testing`. */
  readonly name: string;
  /** The file of the repository that declares it. */
  readonly source: string;
  readonly link: string;
}

const OPTIONS: TypeDocOptions & PluginOptions & { internalModule: string } = {
  name: 'API reference',
  plugin: [loadMarkdown, 'typedoc-plugin-missing-exports'],
  entryPoints: Object.values(FULL_ENTRIES).map((path) => join(TYPES, `${path}.d.ts`).replaceAll(sep, '/')),
  tsconfig: join(ROOT, 'site', 'tsconfig.api.json'),
  out: join(PAGES, 'api'),
  // Types that exports refer to, such as the result of `new Kafka()`.
  internalModule: 'unexported',
  excludeExternals: true,
  // `npm run check` checks the types.
  skipErrorChecking: true,
  disableSources: true,
  readme: 'none',
  logLevel: 'Warn',
  entryFileName: 'index',
  hidePageHeader: true,
  pageTitleTemplates: { member: '{rawName}' },
  parametersFormat: 'table',
  expandObjects: true,
};

export async function writeApi(): Promise<ApiPage[]> {
  const app = await Application.bootstrapWithPlugins(OPTIONS, []);
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => nameEntries(project));
  const project = await app.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the declarations');
  // The plugin also takes inherited members for missing exports.
  for (const member of project.getReflectionsByKind(ReflectionKind.SomeMember))
    if (member.parent?.kindOf(ReflectionKind.SomeModule)) project.removeReflection(member);
  checkComments(project);

  const pages: ApiPage[] = [];
  app.renderer.on(MarkdownPageEvent.END, (page) => {
    const { model, url } = page;
    // The site shows HTML as text.
    page.contents = page.contents?.replaceAll(/<a id="[^"]*"><\/a> /g, '');
    if (PUBLICATION !== undefined) page.contents &&= scopeNames(page.contents, PUBLICATION.names);
    pages.push({ name: model.name, source: sourceOf(model as DeclarationReflection), link: `/api/${url}` });
  });
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error('TypeDoc could not write the API reference');
  return pages;
}

/** Gives each module the name that programs import. The comment of its file is for contributors. */
function nameEntries(project: ProjectReflection): void {
  const name = PUBLICATION?.names.full ?? 'sluice';
  for (const [entry, path] of Object.entries(FULL_ENTRIES)) {
    const module = project.children!.find((each) => sourceOf(each) === `src/${path}.ts`)!;
    module.name = entry === 'index' ? name : `${name}/${entry}`;
    module.comment = undefined;
  }
}

function sourceOf(reflection: DeclarationReflection): string {
  const file = reflection.project.getSymbolIdFromReflection(reflection)?.fileName ?? '';
  return `src/${relative(TYPES, file).replaceAll(sep, '/').replace('.d.ts', '.ts')}`;
}

/** One comment is enough for all overloads. */
function checkComments(project: ProjectReflection): void {
  const kinds = ReflectionKind.FunctionOrMethod | ReflectionKind.Accessor;
  const methods = project.getReflectionsByKind(kinds) as DeclarationReflection[];
  if (methods.length < MIN_METHODS) throw new Error(`the API has only ${methods.length} methods`);
  const missing = methods
    .filter((method) => ![method, ...method.getAllSignatures()].some(({ comment }) => comment?.summary.length))
    .map((method) => `${sourceOf(method)}: ${method.getFriendlyFullName()}`);
  if (missing.length > 0) throw new Error(`these public methods need a doc comment:\n${missing.join('\n')}`);
}
