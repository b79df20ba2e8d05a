/** `wn purge`: finds what to erase, asks, has the group decide, erases here, and tells the remotes. */
import { utf8 } from '../../core/bytes.js';
import { WnError, hasCode, rethrowIfBug, joinHints, withHint } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Remote } from '../../repo/config/api.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { findDamagedCommits } from '../../repo/upkeep/api.js';
import { LEAVES_FILES, ownOrderPath } from '../../tree/commit/purgedFiles.js';
import { quarantineOf } from '../../tree/history/adoptions.js';
import { SecretError } from '../../tree/scan/secretCheck.js';
import { ConsensusClient } from '../group/client.js';
import { unsentTest } from '../history/unsent.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { throughUpLinks } from '../remotes/linked.js';
import { explainDamage, pullLostCommits } from '../sync/healStep.js';
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import type { Context } from '../workspace/context.js';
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
  /** Go on even if a kept file that is named has a new secret. */
  readonly force?: boolean;
  /** Returns false to stop before anything is erased. */
  readonly confirm: (preview: PurgePreview) => Promise<boolean>;
  /** The further files that are erased with these, such as a job's output. */
  readonly relatedFiles: (replica: Replica, nodes: readonly NodeId[]) => readonly NodeId[];
  /** What holds versions of these paths outside the workspace's files, such as a failed job's outputs. */
  readonly otherVersions: (replica: Replica, paths: readonly string[]) => readonly NodeId[];
  /** Stops what is still writing to these files, such as a running job. Returns notes. */
  readonly stopWriters: (
    group: ConsensusClient,
    nodes: readonly NodeId[],
  ) => Promise<readonly UserText[]>;
}

/** Throws `denied`, `no_quorum`, `not_found` or `conflict` before anything is erased. */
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
  return orderAndErase(context, repository, request, options).catch((error: unknown) =>
    explainDamage(repository, error),
  );
}

function namedRemotes({ config }: Replica): readonly Remote[] {
  return config.remotes.filter(({ url }) => !meansAllLanMembers(url));
}

async function orderAndErase(
  context: Context,
  repository: Repository,
  request: PurgeRequest,
  { timeoutMs, force = false, confirm, relatedFiles, otherVersions, stopWriters }: PurgeOptions,
): Promise<PurgeResult> {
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
  if (keep) await checkKeptFiles(context, repository, shown.paths, force ? given : []);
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
  const goesOn = (path: string): boolean => replica.view.entry(path) !== null && !isIgnored(path);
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
  const goesAhead = !ignore || (await areOnlyHere(replica, selected.nodes));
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

/** A kept file is committed with its edits, so a secret in those needs consent. Throws `secret`. */
async function checkKeptFiles(
  context: Context,
  { own }: Repository,
  paths: readonly string[],
  forced: readonly string[],
): Promise<void> {
  const [kept, allowed] = [new Set(paths), new Set(forced)];
  const secrets = (await own.status(paths)).refused.flatMap(({ path, looksLike }) =>
    looksLike !== undefined && kept.has(path) && !allowed.has(path)
      ? { path, looksLike, isEdit: true }
      : [],
  );
  if (secrets.length === 0 || (await confirmSecrets(context, secrets))) return;
  const files = secrets.map(({ path }) => workspacePath(path));
  throw withHint(
    new SecretError(secrets),
    say`every member could read it, so remove the secret; to keep it this once, name the file, as in: ${wn('purge', { keep: true, force: true }, files)}`,
  );
}

/** A copy without remotes doesn't know who has pulled from it. */
async function areOnlyHere(replica: Replica, nodes: readonly NodeId[]): Promise<boolean> {
  const { index, history, strong } = replica;
  const isUnsent = await unsentTest(replica);
  const isOnlyHere = (node: NodeId): boolean => {
    const first = index.oldestOpRef(node);
    if (first === undefined || strong.history.touches(node, 0, strong.index)) return false;
    return isUnsent({ log: history.logOfNumber(first.log), seq: first.seq });
  };
  return namedRemotes(replica).length > 0 && nodes.every(isOnlyHere);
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
