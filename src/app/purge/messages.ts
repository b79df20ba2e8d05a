/**
 * Finds the messages that a purge erases: the one that the user names, or those in which `wn` has named
 * a purged file, and their stored quotes.
 */
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { Commit } from '../../core/model/commit.js';
import type { CommitId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { namesInHistory, readableCommits } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import type { RevokedChange } from '../../repo/upkeep/api.js';
import { adoptionMessage, quarantineOf } from '../../tree/history/adoptions.js';
import { pathsInFileMessage } from '../../tree/paths/fileMessages.js';
import { commitNamedIn, hasStoredQuote } from '../../tree/history/quotedMessages.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import { parentPath } from '../../tree/paths/names.js';
import { messageKeysOf } from '../strong/purgeOrders.js';
import { resolveRevision } from '../results/revision.js';
import type { Repository } from '../workspace/repository.js';
import type { SelectedFiles } from './select.js';

/** The message of the commit that `revision` names, and the messages that quote it. Throws. */
export async function selectMessage(replica: Replica, revision: string): Promise<SelectedFiles> {
  const { history, ports } = replica;
  const { commit, strong } = await resolveRevision(replica, revision, ports.clock.wallMs());
  const at = strong === null ? commit : replica.strong.history.messageCommit(strong.index);
  const named = at ? [history.commit(at)] : [];
  const keys = keysWithQuotes(replica, named);
  if (keys.length === 0) {
    throw new WnError('not_found', `${revision} names no commit with a message`, {
      safe: 'nothing was changed',
      hint: say`see ${wn('log')}`,
    });
  }
  const quoted = named
    .flatMap((commit) => chainOf(replica, commit).slice(-1))
    .filter((commit) => messageKeysOf(replica, commit).length > 0 && !isPurged(replica, commit))
    .map(({ id }) => shortCommitId(id));
  const selection = { nodes: [], names: [], keeps: false, messages: keys.flat() };
  return { ...selection, paths: [], commits: keys.length, quoted };
}

/** Adds the messages in which `wn` has named one of the files, also by an earlier path. */
export async function withFileMessages(
  replica: Replica,
  selected: SelectedFiles,
): Promise<SelectedFiles> {
  const { view, history, fold } = replica;
  const nodes = new Set(selected.nodes);
  const names = await namesInHistory(replica, replica.root, nodes);
  const isErased = (path: string): boolean => {
    const shown = view.entry(path);
    if (shown !== null && (selected.keeps || !nodes.has(shown.node))) return false;
    return names.hasPath(path) || (path.includes('/') && isErased(parentPath(path)));
  };
  const naming: Commit[] = [];
  for (const commit of readableCommits(history))
    if (fold.groups.messagesOf(commit).flatMap(pathsInFileMessage).some(isErased))
      naming.push(commit);
  return { ...selected, messages: [...new Set(keysWithQuotes(replica, naming).flat())] };
}

/** The commits whose messages are purged, and still quoted in others. Reads the whole history. */
export function stillQuotedMessages(replica: Replica): readonly string[] {
  if (replica.purges.scope.messages.size === 0) return [];
  const quoted = [...storedQuotes(replica)].flatMap(([, chain]) => chain.slice(-1));
  const purged = quoted.filter((commit) => isPurged(replica, commit));
  return [...new Set(purged.map(({ id }) => shortCommitId(id)))];
}

/**
 * An adoption's message is its only record. If a purge has erased it, the changes would be offered
 * for adoption again. `before` are those that were adopted before the purge.
 */
export async function recordAdoptionsAgain(
  { replica, own }: Repository,
  before: readonly RevokedChange[],
): Promise<void> {
  if (before.length === 0) return;
  const ids = new Set(before.map(({ id }) => id));
  const lost = quarantineOf(replica).waiting.filter(({ id }) => ids.has(id));
  if (lost.length > 0)
    await own.change(adoptionMessage(lost), (draft) => draft.keep(), { skipsCheck: true });
}

/** For each of the commits and of those that quote one: the keys of its messages that aren't purged. */
function keysWithQuotes(
  replica: Replica,
  commits: readonly Commit[],
): readonly (readonly string[])[] {
  const ids = new Set(commits.map(({ id }) => id));
  const quotes = (ids.size === 0 ? [] : [...storedQuotes(replica)])
    .filter(([, chain]) => chain.some(({ id }) => ids.has(id)))
    .map(([commit]) => commit);
  const { messages } = replica.purges.scope;
  return [...commits, ...quotes]
    .map((commit) => messageKeysOf(replica, commit).filter((key) => !messages.has(key)))
    .filter((ofCommit) => ofCommit.length > 0);
}

function isPurged(replica: Replica, commit: Commit): boolean {
  return messageKeysOf(replica, commit).some((key) => replica.purges.scope.messages.has(key));
}

function namedBy(replica: Replica, commit: Commit): Commit | null {
  const ref = commitNamedIn(replica, replica.fold.groups.messagesOf(commit)[0] ?? '');
  return ref && orNull(() => replica.history.commit(ref));
}

/** The commits that a message quotes: an undo's target, the target of that undo, and so on. */
function chainOf(replica: Replica, commit: Commit): readonly Commit[] {
  const chain = new Map<CommitId, Commit>();
  for (let at = namedBy(replica, commit); at && !chain.has(at.id); at = namedBy(replica, at))
    chain.set(at.id, at);
  return [...chain.values()];
}

/** The commits with a stored quote, each with the commits that it quotes. */
function* storedQuotes(replica: Replica): Iterable<readonly [Commit, readonly Commit[]]> {
  for (const commit of readableCommits(replica.history)) {
    if (replica.fold.groups.messagesOf(commit).some(hasStoredQuote))
      yield [commit, chainOf(replica, commit)];
  }
}
