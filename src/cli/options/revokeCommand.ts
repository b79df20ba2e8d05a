/** The flags of commands that end rights, and their base. */
import type { InferredFlags } from '@oclif/core/interfaces';
import type { SignedCap } from '../../caps/cap.js';
import { Flags, WnCommand, type DeclaredArgsAndFlags, type TextOutput } from '../command.js';
import { renderRevoked } from '../render/revoked.js';
import type { Context } from '../../app/workspace/context.js';
import { prepareCutoff } from '../../app/rights/cutoff.js';
import { endRights, type RevokeResult } from '../../app/rights/endRights.js';
import type { Ending } from '../../app/rights/revoke.js';
import type { Repository } from '../../app/workspace/repository.js';

export const endingFlags = {
  'dry-run': Flags.boolean({ description: 'Fetch, and show what would end and what would stay.' }),
  offline: Flags.boolean({
    description: 'Don’t fetch first, so that only the work in this copy stays.',
  }),
};

export const forceLeavingFlag = Flags.boolean({
  description: 'Continue with uncommitted changes, or if nobody is left to administer or decide.',
});

export const revokeFlags = {
  since: Flags.revision({
    description:
      'Also void commits made after this revision. A time without a zone is local. With a time, a commit stays if this copy had it ' +
      'by then, or if a remaining device had it and committed by then. Only for administrators, and for a member’s own devices.',
  }),
  'with-invited': Flags.boolean({
    description: 'Also end the rights of devices that it invited.',
  }),
  force: Flags.boolean({ description: 'Continue even if nobody is left to administer or decide.' }),
  ...endingFlags,
};

/** Ends rights as the flags say. `findRights` runs after the fetch. */
export async function runRevokeCommand(
  flags: InferredFlags<typeof revokeFlags>,
  context: Context,
  repository: Repository,
  findRights: () => readonly SignedCap[],
  target: Pick<Ending, 'what' | 'withTickets' | 'fill'>,
): Promise<RevokeResult> {
  const { since: rev, 'with-invited': withInvited, force, 'dry-run': dryRun, offline } = flags;
  const cutoffOf = rev === undefined ? null : await prepareCutoff(context, repository.replica, rev);
  const select = async (): Promise<Ending> => {
    const caps = findRights();
    return { ...target, caps, since: (await cutoffOf?.(caps)) ?? null, withInvited, force };
  };
  return endRights(context, repository, select, { dryRun, offline });
}

export abstract class RevokeCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  RevokeResult
> {
  static override readonly purpose = 'people';
  static override readonly reports = true;
  static override readonly result =
    '{commit, hlc, member?, otherDevices?, addedTo?, unknown?, letIn?, vote?, revoked: [as in wn cap list], kept: [{device, deviceName, kind}], sameTicket?: [{device, deviceName, kind, ticket}], inviters?: [as kept], remaining?, left?: [as in wn cap list], fetched?, voids?, quarantined?, voidedEarlier?: [as in wn quarantine list], repaired?, toCheck?: [path], strong?: [{commit, time, paths}], claims?: [{path, token}], voters?: [{device, votes}], needsRecovery?, exposedRecoveryKey?, lasting?: [{time, text, undo}], logins?: [{remote, url, kind}], unreached?: [{name, why}], sentTo?, unsent?, cutOff?: [{name, url}], unaware?, hasRemotes}; a dry run has dryRun, and no commit';

  /** True if this device gives up its own rights. */
  protected readonly isOwn: boolean = false;

  protected render(result: RevokeResult, out: TextOutput): void {
    renderRevoked(result, out, this.isOwn);
  }
}
