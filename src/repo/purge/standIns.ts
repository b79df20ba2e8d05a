/** Computes the stand-ins for the groups of commits, and checks those that arrive. */
import { equalBytes } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { decodeGroup, encodeGroup, type Commit } from '../../core/model/commit.js';
import { decodePayload, encodePayload, type FramePosition } from '../../core/model/frame.js';
import {
  erasedGroup,
  groupKey,
  standInHash,
  type PurgeScope,
  type StandInListing,
} from '../../core/model/purge.js';
import type { BlobRef } from '../blobs/blobs.js';
import { blobWritesInOps } from '../blobs/wanted.js';
import type { CommitRun } from '../history/transfer.js';
import { key, type Tables } from '../index/tables.js';
import { nextFramePosition } from '../log/segment.js';
import type { PurgeOrders } from '../history/purgeOrders.js';
import type { PurgeState } from './state.js';

/** Null if the group is absent, or holds nothing to erase. */
function standInOf(
  { header, groups }: Commit,
  at: number,
  scope: PurgeScope,
  keepsFieldNames: boolean,
): Uint8Array | null {
  const [ref, bytes] = [header.groups[at], groups[at]];
  if (ref?.form !== 'plain' || !bytes) return null;
  const group = decodeGroup(bytes);
  const erased = erasedGroup(group, { device: header.dev, ref }, scope, keepsFieldNames);
  return erased === group ? null : encodeGroup(erased);
}

/** What an order with this scope must list for each group of a stored commit that it changes. */
export function listingsOfCommit(
  { authority }: PurgeState,
  commit: Commit,
  scope: PurgeScope,
): readonly StandInListing[] {
  const { dev, cap, groups } = commit.header;
  const isLimited = cap !== null && authority.chainOf(cap)?.at(-1)?.cap.fields != null;
  return groups.flatMap((ref, at) => {
    const standIn = standInOf(commit, at, scope, isLimited);
    return standIn ? [{ original: groupKey(dev, ref), standIn: standInHash(standIn) }] : [];
  });
}

/** The commit with the stand-ins that orders list for it; `commit` itself if there are none. */
export function withStandIns(purges: PurgeOrders, commit: Commit): Commit {
  if (purges.isEmpty) return commit;
  const { header } = commit;
  const standIns = header.groups.map((ref, at) => {
    const original = groupKey(header.dev, ref);
    if (!purges.replaces(original)) return null;
    // The commit's capability may not be here yet, so the order shows which form is right.
    const forms = [false, true].map((keeps) => standInOf(commit, at, purges.scope, keeps));
    return forms.find((form) => form !== null && purges.lists(original, form)) ?? null;
  });
  if (standIns.every((standIn) => standIn === null)) return commit;
  const refs = header.groups.map((ref, at) => (standIns[at] ? { ...ref, isStandIn: true } : ref));
  const groups = commit.groups.map((bytes, at) => standIns[at] ?? bytes);
  return { ...commit, header: { ...header, groups: refs }, groups };
}

/**
 * Why a commit from elsewhere can't be stored, or null. Its signature doesn't cover a stand-in, so
 * only an order can vouch for one.
 */
export function whyForged(purges: PurgeOrders, { header, groups }: Commit): string | null {
  const isForged = header.groups.some(
    (ref, at) => ref.isStandIn && !purges.lists(groupKey(header.dev, ref), groups[at]!),
  );
  return isForged ? 'its content was replaced, and no purge here allows that' : null;
}

/** The large files that the stored ops of a commit give to purged worknodes. */
export function purgedBlobRefs({ scope }: PurgeOrders, { header, groups }: Commit): BlobRef[] {
  return groups.flatMap((bytes, at) => {
    if (bytes === null || header.groups[at]?.form !== 'plain') return [];
    const writes = [...blobWritesInOps([decodeGroup(bytes)])];
    return writes.filter(({ node }) => scope.nodes.has(node)).map(({ ref }) => ref);
  });
}

/**
 * Returns the run with stand-ins, or `run` itself if nothing changes. Adds the large files of purged
 * worknodes to `refs`. Leaves malformed commits for the receiver to refuse.
 */
export function runWithStandIns(
  { purges, ws }: Pick<PurgeState, 'purges' | 'ws'>,
  run: CommitRun,
  refs: BlobRef[],
): CommitRun {
  if (purges.isEmpty) return run;
  const { dev, epoch, firstSeq, prev, cap } = run;
  let place: FramePosition = { ws, dev, epoch, seq: firstSeq, prev, cap };
  const payloads = run.payloads.map(
    (payload) =>
      orNull(() => {
        const [here, commit] = [place, decodePayload(payload, place)];
        place = nextFramePosition(commit, here);
        const erased = withStandIns(purges, commit);
        if (erased === commit) return payload;
        refs.push(...purgedBlobRefs(purges, commit));
        return encodePayload(erased, here);
      }) ?? payload,
  );
  return payloads.every((payload, at) => payload === run.payloads[at]) ? run : { ...run, payloads };
}

/** Notes a stored commit that needs another order, as after edits by a device that was offline. */
export function noteIfUnerased({ purges, tables, fold }: PurgeState, commit: Commit): void {
  if (purges.isEmpty || hasUnerasedCommits({ tables })) return;
  const { groups } = commit;
  const differs = fold.groups
    .of(commit)
    .some((shown, at) => shown !== null && !equalBytes(encodeGroup(shown), groups[at]!));
  if (differs) tables.setFlag(key.meta('unerased'));
}

export function hasUnerasedCommits({ tables }: { readonly tables: Tables }): boolean {
  return tables.has(key.meta('unerased'));
}
