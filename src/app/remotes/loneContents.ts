/**
 * Finds the files whose content only this device has, because its remotes leave their folders out. Such
 * a remote takes the commit and never asks for the content, so an exchange alone would pass for whole.
 */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { Advice } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { blobWritesInOps, chunksOrListOf, type BlobRef } from '../../repo/blobs/api.js';
import type { Remote } from '../../repo/config/api.js';
import { commitsBeyond, frontierNow } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import type { SyncReport } from '../../sync/driver.js';
import { writeJsonCache } from '../../sync/remoteFiles.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { probeRemote } from './probe.js';
import { loadRemoteState } from './remotes.js';

const PATH = 'lone-contents.json';
const ANSWER_MS = 30_000;

/** A content, and the commit of this device that has written it. */
interface OwnContent {
  readonly node: NodeId;
  readonly hash: string;
  readonly log: LogId;
  readonly seq: number;
}

interface LoneRecord {
  /** The remotes that leave folders out. */
  readonly partial: readonly string[];
  /** How far this device's logs were searched. */
  readonly searched: readonly (readonly [LogId, number])[];
  readonly contents: readonly OwnContent[];
}

/** A remote that has just taken all commits from here. */
export interface Receiver {
  readonly remote: Remote;
  readonly omitsFolders: boolean;
}

/** Call this after an exchange that could send. It asks a remote only about contents that are in doubt. */
export async function checkLoneContents(
  context: Context,
  here: Repository,
  receivers: readonly Receiver[],
): Promise<void> {
  const { replica } = here;
  const record = readRecord(replica);
  const asked = receivers.filter(({ omitsFolders }) => omitsFolders).map(({ remote }) => remote);
  if (receivers.length === 0 || (record === null && asked.length === 0)) return;
  const partial = [
    ...(record?.partial ?? []).filter((name) => !receivers.some((one) => one.remote.name === name)),
    ...asked.map(({ name }) => name),
  ].sort();
  const { history, device, ports } = replica;
  const searched = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  let contents =
    asked.length < receivers.length ? [] : await inDoubt(replica, record, partial, searched);
  for (const remote of asked) {
    if (contents.length === 0) break;
    const chunksOf = (one: OwnContent) =>
      chunksOrListOf(currentRef(replica, one) ?? { chunks: [] });
    const chunks = contents.flatMap(chunksOf);
    const { holdings } = await probeRemote(context, here, remote, ANSWER_MS, { chunks });
    // Without an answer, the next exchange asks again.
    if (holdings === undefined) return;
    contents = contents.filter((one) =>
      chunksOf(one).some(({ hash }) => !holdings.answers.get(hash)),
    );
  }
  const next: LoneRecord = { partial, searched, contents };
  if (partial.length === 0) await ports.storage.remove(PATH);
  else if (JSON.stringify(next) !== JSON.stringify(record))
    await writeJsonCache(ports.storage, PATH, next);
}

/** Call this after a session that another device has begun. One that leaves nothing out has all now. */
export async function noteCallerHasContents(replica: Replica, report: SyncReport): Promise<void> {
  const hasAll = report.ok && !report.peerOmitsFolders && report.peerRoom === undefined;
  const record = hasAll && report.blobsSent > 0 ? readRecord(replica) : null;
  if (record !== null && record.contents.length > 0)
    await writeJsonCache(replica.ports.storage, PATH, { ...record, contents: [] });
}

/** Null unless the last check has found such files, and they still have that content. */
export function loneContentsAdvice(replica: Replica): Advice | null {
  const { partial = [], contents = [] } = readRecord(replica) ?? {};
  const paths = contents.flatMap(
    (one) => (currentRef(replica, one) && replica.view.pathOf(one.node)) ?? [],
  );
  if (paths.length === 0) return null;
  const why = `${firstFew(partial)} ${partial.length === 1 ? 'leaves' : 'leave'} folders out`;
  return {
    message: `only this device has the content of ${firstFew(paths)}, because ${why}`,
    repair: say`add a remote that keeps all files: ${wn('remote add', ['NAME', 'ADDRESS'])}; or see there what it leaves out: ${elsewhere(wn('status'))}`,
  };
}

/** The present contents from this device that no remote with all folders has got. */
async function inDoubt(
  replica: Replica,
  record: LoneRecord | null,
  partial: readonly string[],
  own: LoneRecord['searched'],
): Promise<readonly OwnContent[]> {
  const { config, fold, history, ports } = replica;
  const safe = new Map<LogId, number>();
  for (const { name } of config.remotes.filter(({ name }) => !partial.includes(name))) {
    const { have = [] } = (await loadRemoteState(ports.storage, name)) ?? {};
    for (const [log, seq] of frontierOfLogHeads(have))
      safe.set(log, Math.max(seq, safe.get(log) ?? -1));
  }
  const contents = [...(record?.contents ?? [])];
  for (const at of commitsBeyond(history, new Map(own), new Map(record?.searched ?? safe)))
    for (const { node, ref } of blobWritesInOps(fold.groups.of(history.commit(at))))
      contents.push({ node, hash: ref.hash, ...at });
  return contents.filter(
    (one) => one.seq > (safe.get(one.log) ?? -1) && currentRef(replica, one) !== null,
  );
}

/** Null once the file is gone, or has another content. */
function currentRef({ view }: Replica, { node, hash }: OwnContent): BlobRef | null {
  const ref = view.pathOf(node) === null ? null : view.blobOf(node);
  return ref?.hash === hash && view.holdsBlob(ref) ? ref : null;
}

function readRecord({ ports }: Replica): LoneRecord | null {
  return decodeCheckedJson(ports.storage.readSync(PATH)) as LoneRecord | null;
}
