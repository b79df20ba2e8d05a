/** Asks the remotes that leave folders out which of this device's contents they have. */
import type { LogId } from '../../core/model/ids.js';
import { blobWritesInOps, chunksOrListOf } from '../../repo/blobs/api.js';
import type { Remote } from '../../repo/config/api.js';
import { commitsBeyond, frontierNow } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import {
  currentRef,
  readLoneRecord,
  saveLoneRecord,
  type LoneRecord,
  type OwnContent,
} from './loneContents.js';
import { probeRemote } from './probe.js';
import { loadRemoteState } from './remotes.js';

const ANSWER_MS = 30_000;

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
  const record = readLoneRecord(replica);
  const asked = receivers.filter(({ omitsFolders }) => omitsFolders).map(({ remote }) => remote);
  if (receivers.length === 0 || (record === null && asked.length === 0)) return;
  const partial = [
    ...(record?.partial ?? []).filter((name) => !receivers.some((one) => one.remote.name === name)),
    ...asked.map(({ name }) => name),
  ].sort();
  const { history, device } = replica;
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
  if (JSON.stringify(next) !== JSON.stringify(record)) await saveLoneRecord(replica, next);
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
