/** `wn purge`: finds what to erase, asks, has the group decide, erases here, and tells the remotes. */
import { utf8 } from '../../core/bytes.js';
import { WnError, hasCode, rethrowIfBug, joinHints, withHint } from '../../core/errors.js';
import { corrected, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Remote } from '../../repo/config/api.js';
import { say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { hasPurgedContent, noRoomForPurge } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import { findDamagedCommits } from '../../repo/upkeep/api.js';
import { LEAVES_FILES, ownOrderPath } from '../../tree/commit/purgedFiles.js';
import { quarantineOf } from '../../tree/history/adoptions.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { secretsIn, versionOnDisk } from '../../tree/scan/fileSecrets.js';
import { SecretError } from '../../tree/scan/secretCheck.js';
import { ConsensusClient } from '../group/client.js';
import { unsentTest } from '../history/unsent.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { throughUpLinks } from '../remotes/linked.js';
import { explainDamage, pullLostCommits } from '../sync/healStep.js';
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { mayPurge } from '../workspace/mayPurge.js';
import type { Repository } from '../workspace/repository.js';
import { confirmSecrets } from '../workspace/secretQuestions.js';
import { purgeLateContent } from '../strong/latePurges.js';
import { lastOrderIndex, planOrders, sendOrders } from '../strong/purgeOrders.js';
import {
  findCopies,
  findNodes,
  nothingAt,
  selectNodes,
  type SelectedFiles,
  type TextCopies,
} from './select.js';
import { recordAdoptionsAgain, selectMessage, withFileMessages } from './messages.js';
import { purgeStatus, type PurgeStatus } from './status.js';
import { changedTags, pathsByNode, recordKeptFiles } from './tags.js';
import { isNoRoomThere } from '../../sync/session/refusal.js';
import { addIgnoreRules, WN_IGNORE } from '../../tree/scan/ruleFiles.js';
import { unsyncedTest } from '../../tree/scan/unsynced.js';
import { warnOfGaps } from '../remotes/shortfalls.js';

export type PurgeRequest =
  | { readonly paths: readonly string[]; readonly keep: boolean; readonly ignore: boolean }
  | { readonly message: string };

export interface PurgePreview {
  /** The present or last paths of what is erased. Empty for a message. */
  readonly paths: readonly string[];
  readonly commits: number;
  /** The tags that lose these paths, or with `keep` get their present content. */
  readonly tags: readonly string[];
  /** Those of `paths` that a `.wnignore` here names. They leave the disks, too, unless `ignore` is set. */
  readonly ignored: readonly string[];
}

export interface PurgeResult extends PurgePreview, PurgeStatus {
  /** Places with some of the same text, which the purge doesn't erase. */
  readonly copies: TextCopies;
  /** The files that go on as new ones. */
  readonly kept: readonly string[];
}

export interface PurgeOptions {
  readonly timeoutMs: number;
  /** Go on even if a kept file that is named has a secret. */
  readonly force?: boolean;
  /** Go on even if that sends other files that were deleted before they were sent. */
  readonly sendsDeleted?: boolean;
  /** Returns false to stop before anything is erased. */
  readonly confirm: (preview: PurgePreview) => Promise<boolean>;
  /** The further files that are erased with these, such as a job's output. */
  readonly relatedFiles: (replica: Replica, nodes: readonly NodeId[]) => readonly NodeId[];
  /** What holds versions of these paths outside the workspace's files, such as a job's record. */
  readonly otherVersions: (replica: Replica, paths: readonly string[]) => readonly NodeId[];
  /** Stops what is still writing to these files, such as a running job. Returns notes. */
  readonly stopWriters: (
    group: ConsensusClient,
    nodes: readonly NodeId[],
  ) => Promise<readonly UserText[]>;
}

/** Throws `denied`, `no_quorum`, `not_found`, `secret` or `conflict` before anything is erased. */
export async function purge(
  context: Context,
  repository: Repository,
  request: PurgeRequest,
  options: PurgeOptions,
): Promise<PurgeResult> {
  const { replica } = repository;
  checkMayPurge(replica);
  // A purge reads every commit, so it would meet any damage.
  if (await replica.transact(() => findDamagedCommits(replica), context.lockTimeoutMs, false))
    await pullLostCommits(context, repository, { remotes: namedRemotes(replica), lan: null });
  const ordersBefore = replica.purges.all.length;
  return orderAndErase(context, repository, request, options)
    .catch((error: unknown) => explainNoRoom(replica, ordersBefore, error))
    .catch((error: unknown) => explainDamage(repository, error));
}

function namedRemotes({ config }: Replica): readonly Remote[] {
  return config.remotes.filter(({ url }) => !meansAllLanMembers(url));
}

async function orderAndErase(
  context: Context,
  repository: Repository,
  request: PurgeRequest,
  options: PurgeOptions,
): Promise<PurgeResult> {
  const { timeoutMs, force, sendsDeleted, confirm, relatedFiles, otherVersions, stopWriters } =
    options;
  const { replica, own } = repository;
  const { paths: given = [], keep = false, ignore = false } = 'paths' in request ? request : {};
  if (keep) own.followed.refuseOtherVersions();
  const group = new ConsensusClient(context, repository);
  await group.refresh(timeoutMs).catch(explainNoQuorum);
  // What the remotes have and this copy lacks would need a second round.
  await exchange(context, repository, 'pull');
  const nodesAt = (path: string): readonly NodeId[] => {
    const nodes = findNodes(replica, path, keep);
    if (nodes.length > 0 || otherVersions(replica, [path]).length > 0) return nodes;
    throw nothingAt(replica, path);
  };
  const named = [...new Set(given.flatMap(nodesAt))];
  const selectFiles = (keeps: boolean): SelectedFiles => {
    const related = keeps ? [] : relatedFiles(replica, named);
    const nodes = new Set([...named, ...related, ...otherVersions(replica, given)]);
    return selectNodes(repository, [...nodes], keeps);
  };
  const shown =
    'paths' in request ? selectFiles(keep) : await selectMessage(replica, request.message);
  const tags = changedTags(replica, pathsByNode(replica, shown.nodes), shown.keeps);
  const isUnsynced = unsyncedTest(own.dir);
  const isIgnored = (path: string): boolean => isUnsynced({ path, type: 'file' });
  const ignored = shown.paths.filter(isIgnored);
  const goesOn = (path: string): boolean => replica.view.entry(path) !== null && !isIgnored(path);
  if (keep)
    await checkKeptFiles(context, repository, shown.paths.filter(goesOn), force ? given : []);
  if (!sendsDeleted) await checkDeletedUnsent(context, repository, shown.nodes, given);
  if (!(await confirm({ ...shown, tags, ignored })))
    throw new WnError('interrupted', 'nothing was erased');
  const notes = await stopWriters(group, named);
  if (ignore) await ignoreForGood(repository, given);
  // A job may have written its first output since the question.
  const selected = 'paths' in request ? await withFileMessages(replica, selectFiles(keep)) : shown;
  const copies = findCopies(replica, selected);
  const lastPaths = pathsByNode(replica, selected.nodes);
  const adopted = selected.messages.length > 0 ? quarantineOf(replica).adopted : [];
  const ledger = await group.ledger();
  const kept = selected.keeps ? selected.paths.filter(goesOn) : [];
  const { orders, last } = await own.transact(async () => ({
    orders: planOrders(replica, ledger, { ...selected, keepsIgnored: ignore }),
    last: lastOrderIndex(replica, ledger),
  }));
  const { salt } = orders[0]!.order.targets;
  // Stays after a failure, because the group may have accepted the order anyway.
  await replica.ports.storage.replace(ownOrderPath(salt), utf8(ignore ? LEAVES_FILES : '\n'));
  // A request that rests on commits sends them first, with what is to be erased. But whoever has a
  // file that stays needs its rule from `.wnignore` before the order.
  const goesAhead = !ignore || selected.nodes.every(await onlyHereTest(replica));
  await sendOrders(group, orders, last, timeoutMs, goesAhead)
    .catch((error: unknown) => {
      if (goesAhead || !isNoRoomThere(error)) throw error;
      // The commits that don't fit there shrink only by this purge, so it can't rest on them.
      return sendOrders(group, orders, last, timeoutMs, true);
    })
    .catch(explainLostRace);
  await own.updateFiles();
  await recordAdoptionsAgain(repository, adopted);
  if (kept.length > 0)
    await own.commit({
      message: 'keep after a purge',
      under: kept,
      force: true,
      allowedSecrets: new Set(kept),
      skipsCheck: true,
    });
  if (selected.keeps) await recordKeptFiles(own, salt, lastPaths);
  await purgeLateContent(group, timeoutMs).catch(rethrowIfBug);
  const failures = await exchange(context, repository, 'sync');
  await refreshConflictsFile(repository);
  const status = await purgeStatus(repository, failures);
  const note = joinHints(...notes, status.note);
  const { paths, commits } = selected;
  return {
    paths,
    commits,
    tags,
    ignored,
    copies,
    kept,
    ...status,
    ...(note && { note }),
  };
}

/** A kept file is committed again, so a secret that it still has or has gained needs consent. Throws `secret`. */
async function checkKeptFiles(
  context: Context,
  { own }: Repository,
  paths: readonly string[],
  forced: readonly string[],
): Promise<void> {
  const allowed = new Set(forced);
  const { refused } = await own.status(paths);
  const gained = new Map(refused.map(({ path, looksLike }) => [path, looksLike]));
  const tokenIn = (path: string): string | undefined => {
    const stat = own.dir.stat(path);
    const found = stat?.kind === 'file' ? secretsIn(versionOnDisk(own.dir, path, stat)) : [];
    // A name such as `.env` stays, whatever the user removes from the file.
    return found.find(({ text }) => text !== undefined)?.kind;
  };
  const secrets = paths.flatMap((path) => {
    const looksLike = allowed.has(path) ? undefined : (gained.get(path) ?? tokenIn(path));
    return looksLike === undefined
      ? []
      : { path, looksLike, isEdit: looksLike === gained.get(path) };
  });
  if (secrets.length === 0 || (await confirmSecrets(context, secrets))) return;
  const files = secrets.map(({ path }) => workspacePath(path));
  throw withHint(
    new SecretError(secrets),
    say`nothing was erased; every member could still read it, so remove the secret; to keep it this once, name the file, as in: ${wn('purge', { keep: true, force: true }, files)}`,
  );
}

/**
 * A purge ends with a sync, which sends each commit. Whoever has deleted an unsent file may have
 * meant to take it back, too. Throws `conflict`.
 */
async function checkDeletedUnsent(
  context: Context,
  repository: Repository,
  purged: readonly NodeId[],
  given: readonly string[],
): Promise<void> {
  const paths = await deletedUnsentPaths(repository, new Set(purged));
  if (paths.length === 0) return;
  const them = paths.length === 1 ? 'it' : 'them';
  const message = `this purge would also send ${firstFew(paths)}, which you have deleted but never sent`;
  if (context.interactive) {
    await warnEvenIfQuiet(context, message);
    const text = `Every member can read ${them} in the history then. Send ${them} anyway`;
    if (await context.prompter.confirm(context, { text, flag: '--send-deleted' })) return;
  }
  const all = [...given, ...paths].map(workspacePath);
  const erase =
    given.length > 0
      ? say`to erase ${them}, too: ${corrected('purge', { args: all })}`
      : say`to erase ${them} first, which sends the message: ${wn('purge', all)}`;
  const taken = paths.filter((path) => repository.own.dir.stat(path) !== null);
  const warning =
    taken.length === 0
      ? ''
      : `; that also erases the present ${firstFew(taken)}, so make a copy first`;
  throw new WnError('conflict', message, {
    safe: 'nothing was erased or sent',
    hint: say`${erase}${warning}; to send ${them}: ${corrected('purge', { flags: { 'send-deleted': true } })}`,
    details: { paths },
  });
}

/** Includes the files whose deletion isn't committed yet. */
async function deletedUnsentPaths(
  { replica, own }: Repository,
  except: ReadonlySet<NodeId>,
): Promise<readonly string[]> {
  const { view, index, purges } = replica;
  const isOnlyHere = await onlyHereTest(replica);
  const unsent = index
    .nodes()
    .filter((node) => !except.has(node) && !purges.scope.nodes.has(node))
    .filter((node) => view.typeOf(node) !== 'folder' && isOnlyHere(node));
  if (unsent.length === 0) return [];
  const { changes } = await own.status();
  const gone = new Set(changes.flatMap(({ path, change }) => (change === 'deleted' ? path : [])));
  const paths = unsent.flatMap((node) => {
    const path = lastKnownPath(view, node);
    return !view.record(node).shown || gone.has(path) ? path : [];
  });
  return [...new Set(paths)].sort();
}

/** A copy without remotes doesn't know who has pulled from it. */
async function onlyHereTest(replica: Replica): Promise<(node: NodeId) => boolean> {
  const { index, history, strong } = replica;
  if (namedRemotes(replica).length === 0) return () => false;
  const isUnsent = await unsentTest(replica);
  return (node) => {
    const first = index.oldestOpRef(node);
    if (first === undefined || strong.history.touches(node, 0, strong.index)) return false;
    return isUnsent({ log: history.logOfNumber(first.log), seq: first.seq });
  };
}

/** Commits the rules before the order, so that the other devices keep their files, too. */
async function ignoreForGood(
  { own, replica }: Repository,
  paths: readonly string[],
): Promise<void> {
  const present = paths.filter((path) => replica.view.entry(path) ?? own.dir.stat(path));
  if (present.length === 0) return;
  addIgnoreRules(own.dir, present);
  await own.commit({ message: 'ignore purged files', under: [WN_IGNORE], skipsCheck: true });
}

function checkMayPurge(replica: Replica): void {
  if (mayPurge(replica)) return;
  throw new WnError('denied', 'this device has no right to purge', {
    safe: 'nothing was changed',
    hint: say`run the command on the device that made the workspace, or ask for the rights write,strong,purge: ${wn('request')}`,
  });
}

function explainNoQuorum(error: unknown): never {
  if (!hasCode(error, 'no_quorum')) throw error;
  const unsent = 'if what you want to erase isn’t sent yet, don’t sync before the purge';
  throw withHint(error, joinHints(error.wording.hint, unsent));
}

function explainNoRoom(replica: Replica, ordersBefore: number, error: unknown): never {
  // A copy that can't store the group's answer sees only that none has come.
  if (hasCode(error, 'unknown_outcome'))
    throw withHint(error, joinHints('the content is still on this disk', error.wording.hint));
  if (!hasCode(error, 'disk_full')) throw error;
  if (hasPurgedContent(replica)) throw noRoomForPurge(error);
  const isErased = replica.purges.all.length > ordersBefore;
  throw isErased ? error : noRoomForPurge(error, error.wording.hint);
}

function explainLostRace(error: unknown): never {
  if (!(error instanceof WnError) || error.code !== 'conflict') throw error;
  throw new WnError('conflict', 'another device has purged or deleted something at the same time', {
    hint: 'run the same command again',
    cause: error,
  });
}

/** Returns the errors by the names of the remotes. */
async function exchange(
  context: Context,
  repository: Repository,
  mode: 'pull' | 'sync',
): Promise<ReadonlyMap<string, string>> {
  const named = namedRemotes(repository.replica);
  const deciding = decidingRemoteOf(repository);
  const isListed = deciding === null || named.some(({ name }) => name === deciding.name);
  const remotes = await throughUpLinks(repository, isListed ? named : [...named, deciding], true);
  const need = mode === 'pull' ? 'fetched' : 'commitsAccepted';
  const { verdict } = await exchangeWithRemotes(context, repository, remotes, mode, need, {
    retryMs: RETRY_MS,
  });
  if (mode === 'sync') await warnOfGaps(context, verdict);
  return new Map(verdict.shortfalls.map(({ name, error }) => [name, error.message]));
}

/** An anchor may end a session while it erases. */
const RETRY_MS = 2_000;
