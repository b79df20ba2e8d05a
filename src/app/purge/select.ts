/** Finds what `wn purge` is asked to erase, and where copies of it stay. */
import { WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { groupKey, PURGE_NODES_MAX } from '../../core/model/purge.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { namesOfPaths, readableCommits } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import type { View } from '../../repo/view.js';
import { FormerPaths, placementsOf } from '../../tree/paths/formerPath.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { baseName, matchesPathFilter } from '../../tree/paths/names.js';
import type { Repository } from '../workspace/repository.js';
import type { PurgeSelection } from '../strong/purgeOrders.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

export interface SelectedFiles extends PurgeSelection {
  /** The present or last path of each worknode. */
  readonly paths: readonly string[];
  /** The commits that have changed them, ordinary and strong. */
  readonly commits: number;
  /** For the message of an undo or adoption: the commit that it quotes, by its printed id. */
  readonly quoted?: readonly string[];
}

/** Everything that is at or below `path`, or was there when it was deleted. */
export function findNodes(replica: Replica, path: string, keeps: boolean): readonly NodeId[] {
  const { view, index, purges } = replica;
  if (path === '') {
    throw new WnError('usage', 'the whole workspace can’t be purged', {
      safe: 'nothing was changed',
      hint: say`name a file or folder, or start a new workspace without the history: ${wn('init', { fresh: true })}; then delete the other copies`,
    });
  }
  const all = index.nodes();
  const found = all.flatMap((node) => {
    const { created, shown } = view.record(node);
    if (created === null || purges.scope.nodes.has(node)) return [];
    const last = lastKnownPath(view, node);
    const isShownFolder = shown && created.type === 'folder';
    return matchesPathFilter(last, [path]) ? [{ node, path: last, isShownFolder }] : [];
  });
  // A folder holds nothing but its names. With `keeps` it stays, with the rights that were given
  // for it, unless it or a folder above it has an old name to erase.
  const renamed = found
    .filter(({ node, isShownFolder }) => isShownFolder && wasRenamed(replica, node))
    .map((each) => each.path);
  return found
    .filter((each) => !keeps || !each.isShownFolder || matchesPathFilter(each.path, renamed))
    .map(({ node }) => node);
}

function wasRenamed(replica: Replica, node: NodeId): boolean {
  const placements = placementsOf(replica, node, replica.view.record(node));
  return new Set(placements.map(({ name }) => name)).size > 1;
}

/** Throws if one purge can't take these worknodes. */
export function selectNodes(
  { replica, work }: Repository,
  nodes: readonly NodeId[],
  keeps: boolean,
): SelectedFiles {
  const { view, index } = replica;
  if (nodes.length > PURGE_NODES_MAX) {
    throw new WnError(
      'too_large',
      `one purge can erase ${PURGE_NODES_MAX} files and folders, not ${nodes.length}`,
      {
        safe: 'nothing was changed',
        hint: 'purge the folders inside it one by one',
      },
    );
  }
  const shown = nodes.flatMap((node) => view.pathOf(node) ?? []);
  const missing = shown.find((path) => keeps && work.dir.stat(path) === null);
  const omitted = new OmittedFolders(replica).folderOf({ path: missing ?? '', type: 'file' });
  if (omitted !== null) {
    throw new WnError('conflict', `this copy leaves out ${omitted}, so ${missing!} can’t be kept`, {
      safe: 'nothing was changed',
      hint: 'run the command in a copy that has that folder',
    });
  }
  if (missing !== undefined) {
    throw new WnError('conflict', `${missing} isn’t in the folder, so it can’t be kept`, {
      safe: 'nothing was changed',
      hint: say`bring it back: ${wn('restore', [workspacePath(missing)])}; or commit its deletion: ${wn('commit')}`,
    });
  }
  const refs = nodes.flatMap((node) => index.opRefs(node));
  const strongRefs = nodes.flatMap((node) => [...replica.strong.history.commits({ node })]);
  return {
    ...{ nodes, keeps, messages: [] },
    names: nodes.flatMap((node) => placementsOf(replica, node, view.record(node))),
    paths: [...new Set(nodes.map((node) => lastKnownPath(view, node)))].sort(),
    commits:
      new Set(refs.map(({ log, seq }) => `${log}/${seq}`)).size +
      new Set(strongRefs.map((ref) => ref.index)).size,
  };
}

export function nothingAt(replica: Replica, path: string): WnError {
  const moved = new FormerPaths(replica).at(path).at(-1);
  if (moved === undefined || replica.purges.scope.nodes.has(moved)) {
    return new WnError('not_found', `no commit here has ${path}`, {
      safe: 'nothing was changed',
      hint: say`a file that was never committed needs no purge; to see earlier purges: ${wn('purge', { status: true })}`,
    });
  }
  const now = lastKnownPath(replica.view, moved);
  return new WnError('not_found', `${path} was renamed to ${now}`, {
    safe: 'nothing was changed',
    hint: say`to erase its history and old names: ${wn('purge', [workspacePath(now)], { keep: true })}`,
  });
}

/** Other places that have some of the text. */
export interface TextCopies {
  readonly files: readonly string[];
  /** Commits, by their printed ids. */
  readonly messages: readonly string[];
}

/** Long words with letters and digits, as keys and passwords are, and mail addresses. */
function unusualWords(text: string): readonly string[] {
  const words = text.split(/[^\w+/@.-]+/).map((word) => word.replace(/[.]+$/, ''));
  return words.filter(
    (word) =>
      word.length >= 10 &&
      /[a-z]/i.test(word) &&
      /[\d@]/.test(word) &&
      !/^\d{4}-\d\d-\d\d/.test(word),
  );
}

/** Searches the present texts and all messages for the unusual words of what is erased. */
export function findCopies(replica: Replica, selected: SelectedFiles): TextCopies {
  const { view, history, fold } = replica;
  const [nodes, erased] = [new Set(selected.nodes), new Set(selected.messages)];
  const texts = selected.names.map(({ name }) => name);
  for (const node of nodes) {
    for (const { op } of view.latestOps(node)) {
      if (op.op === 'text') texts.push(op.runs.map(([, text]) => text).join(' '));
    }
    texts.push(textOfNode(view, node));
  }
  const messages: { readonly id: string; readonly text: string }[] = [];
  for (const commit of readableCommits(history)) {
    for (const [at, group] of fold.groups.of(commit).entries()) {
      if (group?.msg == null) continue;
      const isErased =
        erased.size > 0 && erased.has(groupKey(commit.header.dev, commit.header.groups[at]!));
      if (!isErased) messages.push({ id: showId(commit.id).slice(0, 10), text: group.msg });
      else if (nodes.size === 0) texts.push(group.msg);
    }
  }
  const words = new Set(texts.flatMap(unusualWords));
  const hasCopy = (text: string): boolean => unusualWords(text).some((word) => words.has(word));
  const blobs = new Set(selected.nodes.flatMap((node) => currentBlobHashes(view, node)));
  const isCopy = (node: NodeId): boolean =>
    currentBlobHashes(view, node).some((hash) => blobs.has(hash)) ||
    (words.size > 0 && hasCopy(textOfNode(view, node)));
  const files = [...view.walk()].filter(
    ({ node, type }) => type === 'file' && !nodes.has(node) && isCopy(node),
  );
  const names = namesOfPaths(erasedFileNames(view, selected));
  const similar = messages
    .filter(({ text }) => hasCopy(text) || names.areIn(text))
    .map(({ id }) => id);
  return {
    files: files.map(({ path }) => path),
    messages: [...new Set([...(selected.quoted ?? []), ...similar])],
  };
}

/** Leaves out names without an extension, which are often ordinary words. */
function erasedFileNames(view: View, { nodes, names, keeps }: SelectedFiles): readonly string[] {
  const kept = new Set(keeps ? nodes.map((node) => baseName(view.pathOf(node) ?? '')) : []);
  return names.map(({ name }) => name).filter((name) => name.includes('.') && !kept.has(name));
}

function currentBlobHashes(view: View, node: NodeId): readonly string[] {
  const content = view.content(node);
  return content.kind === 'blob' ? [content.ref.hash] : [];
}

function textOfNode(view: View, node: NodeId): string {
  const content = view.content(node);
  const values = [...view.fields(node).values()].map(({ value }) => JSON.stringify(value));
  return [content.kind === 'text' ? content.text : '', ...values].join(' ');
}
