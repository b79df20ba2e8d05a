/**
 * The commit that goes before a request which ends rights. Its past is the cut: the work that stays.
 * For a removal it also has ordinary revocations, which count without the group and outlive a recovery.
 */
import type { CapChain } from '../../../caps/attenuate.js';
import { encodeSignedCap, type SignedCap } from '../../../caps/cap.js';
import { revokesChain, whyMayNotRevoke } from '../../../caps/revocation.js';
import { VOIDED_LOGS_MAX, type RosterCut } from '../../../caps/enrolment.js';
import { slicesOf } from '../../../core/collections.js';
import { WnError } from '../../../core/errors.js';
import { CAP_GRANTS_PER_COMMIT_MAX, CAP_REVOCATIONS_PER_COMMIT_MAX } from '../../../core/limits.js';
import type { LogPosition } from '../../../core/model/op.js';
import type { Frontier } from '../../../repo/history/api.js';
import type { Replica } from '../../../repo/replica.js';
import type { Repository } from '../../workspace/repository.js';
import type { RosterPreview } from './plan.js';

export interface CommittedCut {
  readonly cut: RosterCut;
  /** The capabilities that the commit itself revokes. */
  readonly revoked: readonly SignedCap[];
}

/** Leaves room for the author's own capabilities. */
const GRANTS_PER_COMMIT = CAP_GRANTS_PER_COMMIT_MAX / 4;

/** `since` is the last work that counts; null for all that is here. Throws `denied` or `too_large`. */
export async function commitCut(
  { replica, own }: Repository,
  preview: RosterPreview,
  message: string,
  since: Frontier | null,
): Promise<CommittedCut> {
  const voidFrom = since === null ? [] : firstVoidCommits(replica, preview.ended, since);
  const revoked = revocableCaps(replica, preview, since !== null);
  const cut = since && [...since].map(([log, seq]) => ({ log, seq }));
  // A revocation stays pending in a copy that lacks its capability.
  const uncarried = revoked.filter(
    ({ id, sig }) => sig !== null && !replica.authority.isCarried(id),
  );
  for (const caps of slicesOf(uncarried, GRANTS_PER_COMMIT)) {
    await own.change(null, (draft) => {
      for (const signed of caps) draft.add({ op: 'grant', ...encodeSignedCap(signed) });
    });
  }
  const { commit } = await own.change(message, (draft) => {
    draft.keepAsCut();
    for (const caps of slicesOf(revoked, CAP_REVOCATIONS_PER_COMMIT_MAX)) {
      draft.nextRight();
      for (const { id } of caps) draft.add({ op: 'revoke', cap: id, cut, spared: [] });
    }
  });
  return { cut: { at: { log: commit!.log, seq: commit!.header.seq }, voidFrom }, revoked };
}

/** All rights of the keys that end, also those that no member has, as far as this device may revoke them. */
export function revocableCaps(
  { authority, author, device }: Replica,
  { after, ended, proposal }: RosterPreview,
  reachesBack: boolean,
): readonly SignedCap[] {
  if (proposal !== null) return [];
  const chainsOf = (ids: readonly string[]): CapChain[] =>
    ids.map((id) => authority.chainOf(id)).filter((chain) => chain !== null);
  const own = chainsOf(author.allHeld.filter(({ cap }) => cap.isMember).map(({ id }) => id));
  const keys = new Set(ended.map(({ cap }) => cap.aud));
  const gone = [...keys].filter((key) => key !== device && after.key(key)?.endedMs != null);
  return chainsOf(gone.flatMap((key) => authority.deviceOf(key).caps))
    .filter((chain) => reachesBack || !authority.isRevoked(chain, null))
    .filter((chain) => own.some((by) => whyMayNotRevoke(by, chain, reachesBack) === null))
    .map((chain) => chain.at(-1)!);
}

/** True if revoking `revocable` wouldn't shut all out, as when an owner's older rights are among them. */
export function leavesRightInForce(
  { authority }: Replica,
  { ended }: RosterPreview,
  revocable: readonly SignedCap[],
): boolean {
  return ended.some(
    (signed) =>
      signed.enrolment?.kind !== 'invitation' &&
      !revocable.some(({ id }) => id === signed.id) &&
      !authority.isRevoked([signed], null),
  );
}

function firstVoidCommits(
  { authority, history }: Replica,
  ended: readonly SignedCap[],
  since: Frontier,
): readonly LogPosition[] {
  const isEnded = (cap: string): boolean => {
    const chain = authority.chainOf(cap) ?? [];
    return ended.some(({ id }) => revokesChain({ cap: id, spared: [] }, chain));
  };
  const firsts = history.allLogs().flatMap((record) => {
    const log = history.logIdOf(record);
    const seq = (since.get(log) ?? -1) + 1;
    const isConcerned =
      seq <= record.folded && history.citedCaps(log).some(({ cap }) => isEnded(cap));
    return isConcerned ? [{ log, seq }] : [];
  });
  if (firsts.length <= VOIDED_LOGS_MAX) return firsts;
  throw new WnError(
    'too_large',
    `that would void the work of more than ${VOIDED_LOGS_MAX} copies`,
    {
      safe: 'nothing was changed',
      hint: 'name a later time with --since',
    },
  );
}
