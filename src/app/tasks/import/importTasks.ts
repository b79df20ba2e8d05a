/** Brings the tasks of another program into a folder, or updates them there, in one commit. */
import { statSync } from 'node:fs';
import { utf8 } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { TASK_EXPORT_BYTES_MAX } from '../../../core/limits.js';
import { showId } from '../../../core/model/ids.js';
import type { FileWrite } from '../../../core/ports.js';
import { sizeText } from '../../../core/text/sizes.js';
import { decodeStrictly } from '../../../core/text/encodings.js';
import { decodeText, encodeText } from '../../../core/text/textForm.js';
import { say, type UserText } from '../../../core/phrase.js';
import { declareTypes, folderPattern } from '../../../tree/fields/declareTypes.js';
import { committedSchema, SCHEMA_PATH } from '../../../tree/fields/committedSchema.js';
import { FormerPaths } from '../../../tree/paths/formerPath.js';
import {
  foldersAboveAny,
  joinPath,
  matchesPathFilter,
  whyUnsafePath,
} from '../../../tree/paths/names.js';
import { isIgnored } from '../../../tree/scan/ruleFiles.js';
import { committerOf } from '../../strong/commitLevel.js';
import type { Context } from '../../workspace/context.js';
import { readStdinText } from '../../workspace/input.js';
import type { Repository } from '../../workspace/repository.js';
import { recordsIn, textOf, type ImportedTask, type TaskSource } from './exported.js';
import { fileStemOf, importedFile, importMarkOf } from './importedFile.js';
import { resolveTyped } from '../../../node/disk/nativePaths.js';
import { readAtMost } from '../../../node/disk/readFile.js';
import type { CommitOptions } from '../../../tree/commit/commitTypes.js';
import { commitUnlessBranchSwitched, confirmBranchSwitch } from '../../remotes/gitBranch.js';

export interface TaskImportResult {
  readonly folder: string;
  /** Null if nothing changed. */
  readonly commit: string | null;
  readonly added: number;
  readonly updated: number;
  readonly deleted: number;
  readonly unchanged: number;
  readonly refused: readonly RefusedRecord[];
  /** Changes made here that the import replaced. The history has them. */
  readonly replaced: readonly { readonly path: string; readonly parts: readonly string[] }[];
  /** Tasks that came in with less than the other program has. Absent if there are none. */
  readonly warnings?: readonly { readonly path: string; readonly why: string }[];
}

interface RefusedRecord {
  /** Like "line 7", or a path. */
  readonly where: string;
  readonly why: UserText;
}

type ReadTask = ImportedTask & { readonly where: string };

interface FileChange {
  readonly path: string;
  readonly kind: 'added' | 'updated' | 'deleted' | 'unchanged';
  /** The new content, and the file that it replaces. */
  readonly write?: FileWrite;
  readonly replaced: readonly string[];
  /** That of `importMarkOf`, after the change. */
  readonly mark: string | null;
}

/** `file` may be `-`. `folder` is a path in the workspace. */
export async function importTasks(
  context: Context,
  repository: Repository,
  source: TaskSource,
  { file, folder }: { readonly file: string; readonly folder: string },
): Promise<TaskImportResult> {
  const { work, replica } = repository;
  refuseFolder(repository, folder);
  const refused: RefusedRecord[] = [];
  const tasks = readTasks(await readExport(context, file, source), source, refused);
  const [first] = refused;
  if (tasks.length === 0 && first !== undefined) {
    throw new WnError('invalid', say`${file} has no task; ${first.where}: ${first.why}`, {
      safe: 'nothing was changed',
      hint: `write the file with: ${source.exportCommand}`,
    });
  }
  const committer = committerOf(context, repository, { token: undefined });
  await confirmBranchSwitch(context, repository, folder === '' ? undefined : [folder]);
  const saving = { message: 'save changes before an import', unattended: !context.interactive };
  const save = (options: Partial<CommitOptions>) =>
    commitUnlessBranchSwitched(repository, { ...saving, ...options }, committer);
  const usualPath = ({ id }: ImportedTask): string => joinPath(folder, `${fileStemOf(id)}.md`);
  // Only the history says where a renamed file is. Without its rename, the task would get a second file.
  const isMissing = (path: string): boolean =>
    replica.view.entry(path) !== null && work.dir.stat(path) === null;
  if (tasks.map(usualPath).some(isMissing))
    await save({ ...(folder && { under: [folder] }), movesOnly: true });
  const former = new FormerPaths(replica);
  const pathOf = (task: ImportedTask): string => {
    const path = usualPath(task);
    if (work.dir.stat(path) !== null) return path;
    const paths = former.at(path).flatMap((node) => replica.view.pathOf(node) ?? []);
    return paths.at(-1) ?? path;
  };
  const located = tasks.map((task) => ({ task, path: pathOf(task) }));
  const moved = located
    .map(({ path }) => path)
    .filter((path) => !matchesPathFilter(path, [folder]));
  const under = folder === '' ? {} : { under: [folder, SCHEMA_PATH, ...moved] };
  // The history must have what the import replaces. That commit may also update the files.
  const existing = located.flatMap(({ task, path }) =>
    work.dir.stat(path) === null
      ? []
      : orRefuse(path, [], () => planChange(repository, task, path)),
  );
  const replaced = existing.flatMap(({ path, kind }) => (kind === 'unchanged' ? [] : path));
  if (replaced.length > 0) await save({ ...under, only: withFolders(replaced) });
  const changes = located.flatMap(({ task, path }) =>
    orRefuse(task.where, refused, () => planChange(repository, task, path)),
  );
  const statuses = tasks.flatMap(({ content }) => textOf(content?.fields.get('status')) || []);
  const match = `${folderPattern(folder)}*.md`;
  const name = folder === source.name ? folder : `${source.name} in ${folder || '.'}`;
  declareTypes(work.dir, { [name]: { match, ...source.declaration(statuses) } });
  const unwritten = await writeChanges(repository, changes);
  // The history says what to commit, so this also takes the files that a failed import has written.
  const isDeclared = committedSchema(replica).types.some((type) => type.name === name);
  const only = withFolders([
    ...(isDeclared ? [] : [SCHEMA_PATH]),
    ...changes.flatMap(({ path, mark }) => (mark === committedMark(repository, path) ? [] : path)),
  ]);
  const message = `import from ${source.name}`;
  const { commit, refused: uncommitted } = await committer.commit({ message, ...under, only });
  const count = (kind: FileChange['kind']): number =>
    changes.filter((each) => each.kind === kind).length;
  const warnings = located.flatMap(({ task: { warning }, path }) =>
    warning === undefined ? [] : { path, why: warning },
  );
  return {
    folder,
    commit: commit && showId(commit.id),
    added: count('added'),
    updated: count('updated'),
    deleted: count('deleted'),
    unchanged: count('unchanged'),
    refused: [
      ...refused,
      ...unwritten,
      ...uncommitted.flatMap(({ path, why }) => (only.has(path) ? { where: path, why } : [])),
    ],
    replaced: changes.flatMap(({ path, replaced: parts }) =>
      parts.length > 0 ? { path, parts } : [],
    ),
    ...(warnings.length > 0 && { warnings }),
  };
}

/** A commit of a new file needs the file's new folders, too. */
function withFolders(paths: readonly string[]): ReadonlySet<string> {
  return new Set([...paths, ...foldersAboveAny(paths)]);
}

function committedMark({ replica: { view } }: Repository, path: string): string | null {
  const entry = view.entry(path);
  const isText = entry?.type === 'file' && view.content(entry.node).kind === 'text';
  return isText ? importMarkOf(view.text(entry.node)) : null;
}

function refuseFolder({ work }: Repository, folder: string): void {
  work.schema();
  if (folder === '') return;
  const why =
    whyUnsafePath(folder) ??
    ((work.dir.stat(folder)?.kind ?? 'folder') === 'folder' ? null : 'it is no folder') ??
    (isIgnored(work.dir, folder, true) ? 'an ignore file keeps it out' : null);
  if (why === null) return;
  throw new WnError('invalid', `can’t import into ${folder}: ${why}`, {
    safe: 'nothing was changed',
    hint: 'choose another folder with --into',
  });
}

async function readExport(context: Context, file: string, source: TaskSource): Promise<string> {
  if (file === '-') return readStdinText(context, undefined, TASK_EXPORT_BYTES_MAX);
  const path = resolveTyped(context.cwd, file);
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined || stat.isDirectory()) {
    throw new WnError('not_found', `no such file: ${file}`, {
      safe: 'nothing was changed',
      hint: `write the file with: ${source.exportCommand}`,
    });
  }
  // A pipe or a device has no size.
  const bytes = stat.size > TASK_EXPORT_BYTES_MAX ? null : readAtMost(path, TASK_EXPORT_BYTES_MAX);
  if (bytes === null) {
    throw new WnError('too_large', `${file} is over ${sizeText(TASK_EXPORT_BYTES_MAX)}`, {
      safe: 'nothing was changed',
      hint: 'split it, and import one part after the other',
    });
  }
  return decodeStrictly(bytes, file);
}

/** A merge in Git can leave an issue in the file twice. The one that was changed last counts. */
function readTasks(
  text: string,
  source: TaskSource,
  refused: RefusedRecord[],
): readonly ReadTask[] {
  const tasks = new Map<string, ReadTask & { readonly changedMs: number }>();
  for (const { where, record } of recordsIn(text)) {
    const [task] = orRefuse(where, refused, () => {
      if (record === null) throw new WnError('invalid', 'it is no JSON object');
      const changedMs = Date.parse(textOf(record['updated_at'] ?? record['updatedAt'])) || 0;
      return { ...source.read(record), where, changedMs };
    });
    if (task === undefined) continue;
    // Names that differ only in letter case are one file on most disks.
    const name = fileStemOf(task.id).toLowerCase();
    const other = tasks.get(name);
    const [kept, lost] = other && other.changedMs > task.changedMs ? [other, task] : [task, other];
    tasks.set(name, kept);
    if (lost) refused.push({ where: lost.where, why: `${kept.where} has ${kept.id}, too` });
  }
  return source.link?.([...tasks.values()]) ?? [...tasks.values()];
}

function orRefuse<T>(where: string, refused: RefusedRecord[], read: () => T): readonly T[] {
  try {
    return [read()];
  } catch (error) {
    // `JSON.stringify` throws a `RangeError` for a value that is nested too deeply.
    if (!(error instanceof WnError || error instanceof RangeError)) throw error;
    const why = error instanceof WnError ? error.message : 'it is nested too deeply';
    refused.push({ where, why });
    return [];
  }
}

function planChange({ work }: Repository, { content }: ImportedTask, path: string): FileChange {
  const over = work.dir.stat(path);
  const bytes = work.dir.read(path);
  const before = bytes === null ? null : decodeText(bytes);
  if (before?.ok === false) throw new WnError('invalid', `${path} exists, and isn’t text in UTF-8`);
  if (content === null) {
    const kind = before !== null && importMarkOf(before.text) !== null ? 'deleted' : 'unchanged';
    return { path, kind, replaced: [], mark: null };
  }
  const { text, replaced } = importedFile(content, before?.text ?? null);
  const mark = importMarkOf(text);
  if (text === before?.text) return { path, kind: 'unchanged', replaced, mark };
  const write = { path, over, content: () => [before ? encodeText(text, before) : utf8(text)] };
  return { path, kind: before === null ? 'added' : 'updated', write, replaced, mark };
}

/** Returns the files that couldn't be written. */
async function writeChanges(
  { work: { dir } }: Repository,
  changes: readonly FileChange[],
): Promise<readonly RefusedRecord[]> {
  for (const { path, kind } of changes) if (kind === 'deleted') dir.remove(path);
  const writes = changes.flatMap(({ write }) => write ?? []);
  const { made, failure } = await dir.writeAll(writes);
  if (failure !== null) throw failure;
  return writes.flatMap(({ path }, at) => {
    const why = made[at] ?? 'another program changed it meanwhile';
    return typeof why === 'string' ? { where: path, why } : [];
  });
}
