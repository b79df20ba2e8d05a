/** The flags of commands that revoke rights, and their base. */
import type { InferredFlags } from '@oclif/core/interfaces';
import type { SignedCap } from '../../caps/cap.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import { frontierArrivedBy } from '../../repo/arrivals.js';
import { frontierAtTime, type Frontier } from '../../repo/history/frontier.js';
import type { Replica } from '../../repo/replica.js';
import {
  Flags,
  WnCommand,
  WnError,
  type DeclaredArgsAndFlags,
  type TextOutput,
} from '../command.js';
import type { Context } from '../../app/workspace/context.js';
import { countWithNoun } from '../../app/results/counted.js';
import { quarantineText } from '../../app/results/quarantined.js';
import { resolveRevision } from '../../app/results/revision.js';
import { capsEverGranted, rightText } from '../../app/results/capabilities.js';
import { holderText } from '../../app/rights/holders.js';
import { revoke, type RevokeResult, type RevocationCutoff } from '../../app/rights/revoke.js';
import type { Repository } from '../../app/workspace/repository.js';
import { lacksAuthorisedMajority } from '../../app/anchors/groupStatus.js';

export const revokeFlags = {
  since: Flags.string({
    helpValue: 'REV',
    description:
      'Also void commits made after this revision. With a time, commits stay that this copy or a ' +
      'remaining member had by then. Only for administrators.',
  }),
  'with-invited': Flags.boolean({
    description: 'Also end the rights of devices that it invited.',
  }),
  force: Flags.boolean({ description: 'Continue even if nobody is left to administer or decide.' }),
};

/** `needsRecovery` is present if the remaining voters are too few to remove the revoked ones. */
type RevokeCommandResult = RevokeResult & { readonly needsRecovery?: true };

/**
 * Revokes `rights` as the flags say; shared by all commands that revoke. `what` names the
 * capabilities in messages.
 */
export async function runRevokeCommand(
  flags: InferredFlags<typeof revokeFlags>,
  context: Context,
  repository: Repository,
  rights: readonly SignedCap[],
  { what, withTickets }: { readonly what: string; readonly withTickets: boolean },
): Promise<RevokeCommandResult> {
  const { since: rev, 'with-invited': withInvited, force } = flags;
  const since = rev === undefined ? null : await sinceOf(context, repository.replica, rev, rights);
  const options = { since, withInvited, withTickets, force };
  const revoked = await revoke(context, repository, rights, what, options);
  if (revoked.voters?.some(({ votes }) => votes) !== true) return revoked;
  const isLost = await lacksAuthorisedMajority(repository.replica);
  return isLost ? { ...revoked, needsRecovery: true } : revoked;
}

async function sinceOf(
  { clock }: Context,
  replica: Replica,
  rev: string,
  rights: readonly SignedCap[],
): Promise<RevocationCutoff> {
  const { commit, tag, frontier, time } = await resolveRevision(replica, rev, clock.wallMs());
  const isTime = commit === null && tag === undefined;
  return { frontier: isTime ? await seenBy(replica, time, rights) : frontier, time };
}

/**
 * The commits to keep with `--since TIME`: those that had arrived here by then, and those that
 * other devices had seen by then. Doesn't trust the stamps of devices whose rights end now, because
 * a thief can set the clock back.
 */
async function seenBy(
  replica: Replica,
  time: Hlc,
  rights: readonly SignedCap[],
): Promise<Frontier> {
  const { authority, device, history } = replica;
  const ending = new Set(rights.map(({ id }) => id));
  const isBelieved = (log: LogId): boolean => {
    const dev = history.log(log)?.dev ?? '';
    const chains = capsEverGranted(replica, dev).map(({ id }) => authority.chainOf(id) ?? []);
    return dev === device || !chains.flat().some(({ id }) => ending.has(id));
  };
  const seen = new Map(await frontierArrivedBy(replica, hlcMs(time)));
  for (const [log, seq] of frontierAtTime(history, time)) {
    if (!isBelieved(log)) continue;
    for (const [other, last] of history.frontierOf({ log, seq })) {
      seen.set(other, Math.max(last, seen.get(other) ?? 0));
    }
  }
  if (seen.size > 0) return seen;
  throw new WnError('not_found', 'this copy doesn’t know which commits it had at that time', {
    hint: 'nothing was changed; name a commit instead (wn log)',
  });
}

function renderRevoked(result: RevokeCommandResult, out: TextOutput, isOwn: boolean): void {
  const { revoked, kept, left = [], quarantined, strong = [], claims = [], hasRemotes } = result;
  const { voters = [], needsRecovery = false } = result;
  for (const cap of revoked)
    out.line`ended: ${out.style.bold(holderText(cap))}, ${rightText(cap, out.style.time)}`;
  for (const cap of left) {
    out.line`not ended: ${rightText(cap, out.style.time)}; the device could still use it with its clock set back; an administrator can end it`;
  }
  if (kept.length > 0) {
    const names = kept.map(holderText).join(', ');
    out.line`${countWithNoun(kept.length, 'device')} that it invited ${kept.length === 1 ? 'stays' : 'stay'}: ${names}`;
    if (!isOwn) out.line(SAME_OWNER_HINT);
  }
  if (quarantined !== undefined) out.line(quarantineText(quarantined));
  for (const { commit, paths } of strong) {
    const what = paths.join(', ');
    out.line`a strong commit stays: ${commit.slice(0, 10)}, ${what}; to see how to take it back: wn undo ${commit.slice(0, 10)}`;
  }
  for (const { path, token } of claims) {
    out.line`still claimed: ${path}; to free it: wn release --token ${token}`;
  }
  for (const { device, votes } of voters) {
    if (votes) {
      const next = needsRecovery ? 'recover' : `remove ${device}`;
      out.line`${device} still votes on strong commits; to end that: wn anchors ${next}`;
    } else out.line`${device} no longer votes on strong commits`;
  }
  if (hasRemotes) out.line`next, tell the others: wn ${isOwn ? 'push' : 'sync'}`;
  else out.line('this copy has no remote; the others hear of it when they sync with this copy');
}

/** wn can't tell whether an invited device belongs to the same person, so the user must decide. */
const SAME_OWNER_HINT =
  'if the same person has those, such as agents on its disk, run this again with --with-invited';

export abstract class RevokeCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  RevokeResult
> {
  static override readonly reports = true;
  static override readonly result =
    '{commit, hlc, revoked: [as in wn cap list], kept: [{device, deviceName, kind}], left?: [as in wn cap list], quarantined?, strong?: [{commit, time, paths}], claims?: [{path, token}], voters?: [{device, votes}], needsRecovery?, hasRemotes}';

  /** True if this device gives up its own rights. */
  protected readonly isOwn: boolean = false;

  protected render(result: RevokeResult, out: TextOutput): void {
    renderRevoked(result, out, this.isOwn);
  }
}
