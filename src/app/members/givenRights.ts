/**
 * Warns before a change of a member ends the rights that the member has given. The roster replaces
 * a capability that exceeds the new terms, even by its end alone, and each right below it ends.
 */
import { WnError } from '../../core/errors.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { CapResult } from '../rights/chains.js';
import { holderText } from '../rights/holders.js';
import { isUnknown, otherRights, type OtherRight } from '../rights/otherRights.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';

const NAMED_MAX = 10;

/** Call this before the change, which ends `ending`. With `asks`, throws `interrupted` after a no, and `partly` without a terminal. */
export async function confirmEndOfGivenRights(
  context: Context,
  replica: Replica,
  member: string,
  { ending, asks }: { readonly ending: readonly CapResult[]; readonly asks: boolean },
): Promise<void> {
  const holders = new Set(ending.map(({ device }) => device));
  if (holders.size === 0) return;
  const given = otherRights(replica).filter(
    ({ device, heldBy }) => heldBy !== 'member' && holders.delete(device),
  );
  if (given.length === 0) return;
  for (const line of warningLines(member, given)) await warnEvenIfQuiet(context, line);
  if (!asks) return;
  if (!context.interactive) {
    throw new WnError('partly', `nobody has agreed to end the rights that ${member} has given`, {
      safe: 'nothing was changed',
      hint: say`if you mean that: ${corrected('member set', { flags: { yes: true } })}`,
    });
  }
  if (await context.prompter.confirm(context, { text: 'Go on', flag: '--yes' })) return;
  throw new WnError('interrupted', 'nothing was changed');
}

function warningLines(member: string, given: readonly OtherRight[]): readonly UserText[] {
  const devices = given.filter((right) => right.kind === 'device' && isUnknown(right));
  return [
    `warning: this change at once ends the rights that ${member} has given: ${firstFew(given.map(holderText), NAMED_MAX)}; ` +
      `they rest on the present right of ${member}, which the change replaces; changing ${member} back won’t restore them`,
    say`sync those devices first, or their unsent commits go into quarantine, from where ${wn('quarantine adopt', ['COMMIT'])} brings them back`,
    ...devices
      .slice(0, NAMED_MAX)
      .map(
        (right) =>
          say`to give ${holderText(right)} to its user, before or after the change: ${wn('member invite', ['NAME'], { key: right.device })}`,
      ),
    ...(devices.length < given.length
      ? ['make tickets and agents again after the change, and sign browsers in again']
      : []),
  ];
}
