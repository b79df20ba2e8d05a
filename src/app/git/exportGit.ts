/** Writes a workspace's files with their history to a new Git repository. */
import { chmodSync } from 'node:fs';
import { nonEmpty } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { FOLDER_MODE } from '../../node/disk/durable.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import { frontierAtTime, withoutHalfChanges } from '../../repo/history/api.js';
import {
  gitDateOf,
  Replay,
  type FoldedState,
  type GitDate,
  type ReplayedState,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { listTags, isTagCommit, type Tag } from '../../repo/tags/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { openTag } from '../../tree/text/taggedFiles.js';
import { isBelowAnyFolder } from '../../tree/paths/names.js';
import { isPrivateNode, renderNode, type RenderedFile } from '../../tree/text/renderFile.js';
import { messageOf } from '../results/commit.js';
import { strongCommitMessage } from '../results/strongCommit.js';
import type { StrongCommit } from '../../repo/strong/api.js';
import { timeline } from '../results/timeline.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { checkEmpty } from '../copies/create.js';
import { deviceLabel } from '../results/authorship.js';
import { runGit } from './runGit.js';
import { withOldVersionsLeftOut, type WithOldVersionsLeftOut } from '../results/oldVersions.js';
import { oldVersionsNotHere } from '../../repo/upkeep/api.js';
import { fetchBlobsOrThrow } from '../remotes/oldVersions.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

export interface GitExportResult extends WithOldVersionsLeftOut {
  readonly folder: string;
  /** Commits that changed files. */
  readonly commits: number;
  /** Absent if there are none. */
  readonly tags?: readonly string[];
  /** Tags whose files this copy can't compute, or whose name Git can't have beside another one. */
  readonly tagsLeftOut?: readonly string[];
  /** Files of which the export lacks a version. Absent if there are none. */
  readonly lacking?: readonly string[];
}

interface ExportedTag {
  readonly tag: Tag;
  readonly time: Hlc;
}

/** A commit of the workspace, with the signature and message for its Git commit. */
interface ExportStep {
  readonly time: Hlc;
  readonly strong: StrongCommit | null;
  /** Git's line with the author and the date. */
  readonly signature: string;
  readonly message: string;
}

/** Throws `exists` for a folder with files. After a failure, the folder is left as it is. */
export async function exportGit(
  context: Context,
  repository: Repository,
  name: string,
): Promise<GitExportResult> {
  const [{ env, cwd }, { replica }] = [context, repository];
  const folder = resolveTyped(cwd, name);
  checkEmpty(folder);
  await fetchBlobsOrThrow(context, repository, await oldVersionsNotHere(replica));
  await runGit(['init', '--quiet', folder], env);
  // Git has no private files, so only the folder can keep others from reading them.
  const closeFolder = (): void => void ignoringSystemErrors(() => chmodSync(folder, FOLDER_MODE));
  if ([...replica.view.walk()].some(({ node }) => isPrivateNode(replica.view, node))) closeFolder();
  const all = listTags(replica);
  const tags = await replica.progress.interruptible(() => exportableTags(replica, all));
  const script = new FastImportScript(replica, closeFolder);
  const input = script.commands(listSteps(replica), tags);
  await runGit(['-C', folder, 'fast-import', '--quiet'], env, input);
  if (script.commits > 0) await runGit(['-C', folder, 'checkout', '-q', BRANCH], env);
  const names = new Set(tags.map(({ tag }) => tag.name));
  const tagsLeftOut = all.map((tag) => tag.name).filter((each) => !names.has(each));
  return {
    folder,
    commits: script.commits,
    ...nonEmpty({ tags: [...names].sort(), tagsLeftOut, lacking: [...script.lacking].sort() }),
    ...(await withOldVersionsLeftOut(replica)),
  };
}

/** Sorted by the time of their states. Git stores tags as files, so `a` rules out `a/b`. */
function exportableTags(replica: Replica, tags: readonly Tag[]): readonly ExportedTag[] {
  const names = new Set(tags.map(({ name }) => name));
  return tags
    .filter(({ name }) => !isBelowAnyFolder(name, names))
    .flatMap((tag) => orNull(() => ({ tag, time: openTag(replica, tag).moment.time })) ?? [])
    .sort((a, b) => Number(a.time - b.time));
}

const BRANCH = 'main';

/** A file at a path: the worknode, and what Git would see of it. */
interface ExportedFile {
  readonly node: NodeId;
  readonly content: string;
}

/** Makes the input of `git fast-import`. */
class FastImportScript {
  /** The number of commits on the branch so far. */
  commits = 0;
  /** The files with a version whose content this copy can't read. */
  readonly lacking = new Set<string>();
  /** The files of the branch's newest commit, by path. */
  private readonly files = new Map<string, ExportedFile>();

  constructor(
    private readonly replica: Replica,
    private readonly onPrivate: () => void,
  ) {}

  /** One Git commit for each step that changed files, oldest first. */
  async *commands(
    steps: readonly ExportStep[],
    tags: readonly ExportedTag[],
  ): AsyncGenerator<string | Uint8Array> {
    const { replica } = this;
    const replay = new Replay(replica);
    const waiting = tags.toReversed();
    for (const [index, { time, strong, signature, message }] of steps.entries()) {
      await replica.progress.step('exporting', index, steps.length);
      while ((waiting.at(-1)?.time ?? time) < time) yield* this.commandsForTag(waiting.pop()!.tag);
      const frontier = withoutHalfChanges(replica.history, frontierAtTime(replica.history, time));
      const { state, changed } = replay.goTo({ frontier, time, strong });
      const changes = this.changesTo(state, this.files, changed);
      if (changes.length === 0) continue;
      this.commits++;
      yield `commit refs/heads/${BRANCH}\ncommitter ${signature}`;
      yield* data(Buffer.from(message));
      for (const change of changes) yield* change;
      yield '\n';
    }
    for (const { tag } of waiting) yield* this.commandsForTag(tag);
  }

  /**
   * Tags the branch's newest commit if that has the tag's files. Otherwise, as when older work arrived
   * after the tag was set, makes a commit for them beside the branch.
   */
  private *commandsForTag(tag: Tag): Generator<string | Uint8Array> {
    const { replica } = this;
    const signature = signatureOf(deviceLabel(replica, tag.author), dateInUtc(tag.hlc));
    const changes = this.changesTo(openTag(replica, tag).state, new Map(this.files), null);
    const isOnBranch = this.commits > 0 && changes.length === 0;
    if (!isOnBranch) {
      yield `commit refs/tags/${tag.name}\nmark :1\ncommitter ${signature}`;
      yield* data(Buffer.from(`The files of ${tag.name}`));
      if (this.commits > 0) yield `from refs/heads/${BRANCH}\n`;
      for (const change of changes) yield* change;
      yield '\n';
    }
    yield `tag ${tag.name}\nfrom ${isOnBranch ? `refs/heads/${BRANCH}` : ':1'}\ntagger ${signature}`;
    yield* data(Buffer.from(messageOf(replica, tag.ref) ?? ''));
  }

  /** Updates `files` to `now`. Looks at all files, unless `only` says what may have changed. */
  private changesTo(
    now: FoldedState,
    files: Map<string, ExportedFile>,
    only: ReplayedState['changed'],
  ): readonly Iterable<string | Uint8Array>[] {
    const written = (entry: ViewEntry): readonly Iterable<string | Uint8Array>[] => {
      const { path, node } = entry;
      const known = files.get(path);
      const isSame = known?.node === node && only !== null;
      if (isSame && !entry.united.some((each) => only.nodes.has(each))) return [];
      const shown = renderNode(now, node, path);
      if (shown !== null && shown.type !== 'symlink' && shown.isPrivate) this.onPrivate();
      if (shown === null) this.lacking.add(path);
      // An older version in its place would pass for the right one.
      if (shown === null && files.delete(path)) return [[`D ${quoted(path)}\n`]];
      if (shown === null || shown.type === 'folder') return [];
      const isLink = shown.type === 'symlink';
      const mode = isLink ? '120000' : shown.executable ? '100755' : '100644';
      const content = `${mode} ${shown.hash}`;
      files.set(path, { node, content });
      if (known?.content === content) return [];
      const bytes = isLink ? data(Buffer.from(shown.target)) : dataInPieces(shown);
      return [[`M ${mode} inline ${quoted(path)}\n`], bytes];
    };
    const entries = (
      only?.paths.flatMap((path) => now.view.entry(path) ?? []) ?? [...now.view.walk()]
    ).filter(({ type }) => type !== 'folder');
    const present = new Set(entries.map(({ path }) => path));
    const gone = (only?.paths ?? [...files.keys()]).filter(
      (path) => files.has(path) && !present.has(path),
    );
    for (const path of gone) files.delete(path);
    return [...gone.map((path) => [`D ${quoted(path)}\n`]), ...entries.flatMap(written)];
  }
}

function signatureOf(name: string, { seconds, zoneMinutes }: GitDate): string {
  const minutes = Math.abs(zoneMinutes);
  const offset = String(Math.floor(minutes / 60) * 100 + (minutes % 60)).padStart(4, '0');
  return `${name.replace(/[<>\n]/g, ' ')} <> ${seconds} ${zoneMinutes < 0 ? '-' : '+'}${offset}\n`;
}

function dateInUtc(time: Hlc): GitDate {
  return { seconds: Math.floor(hlcMs(time) / 1_000), zoneMinutes: 0 };
}

function listSteps(replica: Replica): readonly ExportStep[] {
  const { items } = timeline(replica, { limit: 0 });
  return items.toReversed().flatMap((listed): ExportStep[] => {
    if ('at' in listed) {
      const signature = signatureOf(deviceLabel(replica, listed.author), dateInUtc(listed.hlc));
      const message = strongCommitMessage(replica, listed) ?? '';
      return [{ time: listed.hlc, strong: listed, signature, message }];
    }
    const record = replica.history.record(listed);
    // The next commit of the log continues the same change.
    if (record === null || record.part || isTagCommit(replica, listed)) return [];
    const author = deviceLabel(replica, replica.history.log(listed.log)?.dev ?? '');
    const signature = signatureOf(author, gitDateOf(replica, listed) ?? dateInUtc(record.hlc));
    return [
      { time: record.hlc, strong: null, signature, message: messageOf(replica, listed) ?? '' },
    ];
  });
}

function data(bytes: Uint8Array): readonly (string | Uint8Array)[] {
  return [`data ${bytes.byteLength}\n`, bytes, '\n'];
}

function* dataInPieces({ size, pieces }: RenderedFile): Generator<string | Uint8Array> {
  yield `data ${size}\n`;
  // A stream may still hold a piece when the next one is read.
  for (const piece of pieces()) yield Buffer.from(piece);
  yield '\n';
}

/** Quotes a path like a C string, as Git expects for paths with special characters. */
function quoted(path: string): string {
  return `"${path.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}
