/**
 * Makes the files show what a claim's earlier holders handed in, before the new holder begins.
 * Usually the claim's request has fetched it already, and nothing is left to do here.
 */
import { effectsOf } from '../../consensus/strong/outcome.js';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { includes, missingCommits, type CommitRef, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { NOTHING_MATERIALISED, type MaterialiseResult } from '../../tree/write/materialise.js';
import type { ConsensusClient } from '../group/client.js';
import { lacksChunks, unwrittenPaths } from '../../tree/write/upToDate.js';
import type { Warn } from './findCurrent.js';
import { hiddenWorkError, hidingConflictError, HOLDERS_WORK } from './hiddenWork.js';
import { deviceLabel } from '../results/authorship.js';
import { firstFew } from '../../core/text/firstFew.js';

const PATHS_NAMED_MAX = 3;

/**
 * Throws `unreachable` if the work can't be fetched, and `clock`, `conflict` or `failed` if the
 * files can't show it. The caller then releases the claim.
 */
export async function showEarlierWork(
  group: ConsensusClient,
  node: NodeId,
  timeoutMs: number,
  warn: Warn,
): Promise<void> {
  const { replica } = group.repository;
  const { handedIn } = replica.strong;
  // Later entries can't be those of an earlier holder.
  const needed = handedIn.frontier;
  const missing = (): Frontier => missingCommits(replica.history, needed);
  // The log doesn't say what such a holder has synced, so all remotes are asked.
  const isAbandoned = handedIn.wasAbandoned(node);
  if (isAbandoned || missing().size > 0) {
    const isDone = (): boolean => !isAbandoned && missing().size === 0;
    const failures = await group.fetchCommits(isDone, timeoutMs / 2);
    if (missing().size > 0) {
      if (failures.length > 0) throw notFetched(failures.join('; '));
      await forgetLostCommits(group, missing(), warn);
    }
  }
  await checkNotPending(group, node, needed);
  const { incomplete } = await writeEarlierWork(group, node, timeoutMs);
  if (isAbandoned) await warnOfHalfSentFiles(group, node, incomplete, warn);
}

/**
 * A holder's commit travels ahead of its large files, and its claim may have ended between the two.
 * That work was never handed in, and its author may be gone for good, so the claim goes on.
 */
async function warnOfHalfSentFiles(
  group: ConsensusClient,
  node: NodeId,
  incomplete: readonly string[],
  warn: Warn,
): Promise<void> {
  const { replica } = group.repository;
  const lacking = incomplete.filter((path) => lacksChunks(replica, path)).toSorted();
  if (lacking.length === 0) return;
  for (const holder of await earlierHolders(group, node)) {
    const paths = lacking.filter((path) =>
      commitsBy(replica, new Set([holder]), path).some(
        ({ log, seq }) => seq > replica.strong.handedIn.seqOf(log),
      ),
    );
    if (paths.length === 0) continue;
    const who = deviceLabel(replica, holder);
    await warn(
      say`the content of ${firstFew(paths, PATHS_NAMED_MAX)} from ${who}, an earlier holder, hasn’t arrived, so your files lack that work; to get it once ${who} has run ${commandName('sync')}: ${wn('pull')}`,
    );
  }
}

/**
 * Throws `clock` if an earlier holder's commits are here but don't count yet. Those of other devices
 * may stay pending, so that one wrong clock doesn't stop every claim.
 */
async function checkNotPending(
  group: ConsensusClient,
  node: NodeId,
  needed: Frontier,
): Promise<void> {
  const { history } = group.repository.replica;
  const authors = [...needed].flatMap(([log, seq]) => {
    const record = history.log(log);
    return record !== null && record.folded < Math.min(seq, record.stored.seq) ? [record.dev] : [];
  });
  if (authors.length === 0) return;
  const holders = await earlierHolders(group, node);
  if (!authors.some((device) => holders.has(device))) return;
  throw new WnError('clock', `${HOLDERS_WORK} has arrived, but doesn’t count here yet`, {
    hint: say`${wn('status')} says why; if this machine’s clock is behind, set it and claim again`,
  });
}

/**
 * Every voter and remote has answered, and none has the commits. That takes lost data, or a request
 * that an earlier version of wn has forwarded. Waiting for them would block every claim for good.
 */
async function forgetLostCommits(
  group: ConsensusClient,
  lost: Frontier,
  warn: Warn,
): Promise<void> {
  const { replica } = group.repository;
  await group.write(() =>
    replica.transact(async () => {
      for (const log of lost.keys())
        replica.strong.handedIn.forgetAfter(log, replica.history.log(log)?.stored.seq ?? -1);
      await replica.flush(null);
    }),
  );
  await warn(
    'no voter or remote has some commits that were handed in, so your files lack them; ' +
      `they arrive when their author runs ${commandName('sync')}`,
  );
}

/** Updates the files. Throws if one stays behind that an earlier holder has changed. */
async function writeEarlierWork(
  group: ConsensusClient,
  node: NodeId,
  timeoutMs: number,
): Promise<MaterialiseResult> {
  const { replica } = group.repository;
  const update = async (): Promise<MaterialiseResult> =>
    replica.dirtyNodes().length === 0 ? NOTHING_MATERIALISED : group.updateFiles();
  let files = await update();
  await checkTagShowsWork(group, node);
  const behind = [files.incomplete, files.waiting, files.unwritten, files.withheld];
  if (behind.every(({ length }) => length === 0)) return files;
  const holders = await earlierHolders(group, node);
  const isTheirs = (path: string): boolean => wasHandedInBy(replica, holders, path);
  const hasAllChunks = (): boolean => replica.wanted.list(1).length === 0;
  if (files.incomplete.some(isTheirs) && !hasAllChunks()) {
    const failures = await group.fetchCommits(hasAllChunks, timeoutMs / 2);
    files = await update();
    const path = files.incomplete.find(isTheirs);
    if (path !== undefined)
      throw notFetched([`the content of ${path} didn’t arrive`, ...failures].join('; '));
  }
  const blocked = files.waiting.filter(isTheirs);
  if (blocked.length > 0) throw hiddenWorkError(group.repository, blocked.toSorted());
  const withheld = files.withheld.map((path) => ({ path, why: '.wnignore names it' }));
  const unwritten = [...files.unwritten, ...withheld].find(({ path }) => isTheirs(path));
  if (unwritten === undefined) return files;
  const { work } = group.repository;
  const awaited = await group.write(async () =>
    work.heldFiles(await work.treeState()).conflictAt(unwritten.path),
  );
  if (awaited !== undefined) throw hidingConflictError(group.repository, awaited);
  throw new WnError('failed', say`${unwritten.path} can’t show ${HOLDERS_WORK}: ${unwritten.why}`, {
    hint: 'fix that, then claim again',
  });
}

/** The folder of a copy that follows a tag lacks all that was handed in after the tagged state. */
async function checkTagShowsWork(group: ConsensusClient, node: NodeId): Promise<void> {
  const { replica, work } = group.repository;
  const tag = work.followed.name;
  if (tag === null) return;
  const holders = await earlierHolders(group, node);
  const untagged = await group.write(async () =>
    unwrittenPaths(replica, await work.treeState(), work.dir),
  );
  const path = untagged.find((each) => wasHandedInBy(replica, holders, each));
  if (path === undefined) return;
  throw new WnError(
    'failed',
    `${path} can’t show ${HOLDERS_WORK}: this copy follows the tag ${tag}`,
    {
      hint: 'claim in another copy, or move the tag first',
    },
  );
}

function notFetched(why: string): WnError {
  return new WnError('unreachable', `${HOLDERS_WORK} can’t be fetched: ${why}`, {
    hint: say`claim again once ${wn('pull')} brings it`,
  });
}

/** The other devices that have held a claim on the worknode. Reads the whole strong log. */
async function earlierHolders(group: ConsensusClient, node: NodeId): Promise<Set<DeviceId>> {
  const holders = new Set<DeviceId>();
  for (const { outcome } of (await group.ledger()).effects(0)) {
    for (const effect of effectsOf(outcome)) {
      if (effect.effect === 'claimed' && effect.node === node) holders.add(effect.owner);
    }
  }
  holders.delete(group.repository.replica.device);
  return holders;
}

/** True if one of the devices has handed in a change of the file. */
function wasHandedInBy(replica: Replica, devices: ReadonlySet<DeviceId>, path: string): boolean {
  const { view, strong } = replica;
  const node = view.entry(path)?.node;
  if (node === undefined) return false;
  const decided = [...(view.record(node).strong?.fields.values() ?? [])];
  if (decided.some(({ author }) => devices.has(author))) return true;
  const { frontier } = strong.handedIn;
  return commitsBy(replica, devices, path).some((ref) => includes(frontier, ref));
}

/** The commits in which one of the devices has changed the file. */
function commitsBy(
  { view, index, history }: Replica,
  devices: ReadonlySet<DeviceId>,
  path: string,
): readonly CommitRef[] {
  const node = view.entry(path)?.node;
  return (node === undefined ? [] : index.opRefs(node))
    .map(({ log, seq }) => ({ log: history.logOfNumber(log), seq }))
    .filter(({ log }) => devices.has(history.log(log)?.dev ?? ''));
}
