/** Shows the rights that the members' roles don't. */
import { rightText } from '../../app/results/capabilities.js';
import { holderText } from '../../app/rights/holders.js';
import type { OtherRight } from '../../app/rights/otherRights.js';
import type { TextOutput } from '../output.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { rightInProse } from './memberWords.js';

export function renderOtherRights(
  rights: readonly OtherRight[],
  out: TextOutput,
  linesMax: number,
  isOwner: boolean,
): void {
  if (rights.length === 0) return;
  const { isPlain, time } = out.style;
  out.prose(
    isPlain
      ? 'Other rights, which end with those of the member on the left:'
      : 'other rights; each ends with those of the member on its left:',
  );
  // What exceeds a role may be one single right.
  const textOf = (right: OtherRight): string =>
    isPlain && right.heldBy !== 'member' ? rightInProse(right, out.style) : rightText(right, time);
  out.fittedTable(
    rights
      .slice(0, linesMax)
      .map((right) => [
        ' ',
        out.style.bold(right.member ?? 'no member'),
        `${holderText(right)}: ${textOf(right)}; ${whoHasText(right)}`,
      ]),
  );
  if (rights.length > linesMax)
    out.prose`and ${rights.length - linesMax} more; for all, add --limit 0`;
  const unknown = rights.find(({ heldBy, kind }) => heldBy === 'unknown' && kind === 'device');
  if (unknown === undefined) return;
  const invite = wn('member invite', ['NAME'], { key: unknown.device });
  // Only an owner may add a device to every member.
  if (isOwner) out.prose`if you know whose device ${holderText(unknown)} is: ${invite}`;
  else
    out.prose`if you know whose device ${holderText(unknown)} is, run on an owner’s device: ${elsewhere(invite)}`;
}

function whoHasText({ heldBy, kind }: OtherRight): string {
  if (heldBy === 'member') return 'more than the role allows';
  if (heldBy === 'program') return 'an agent, browser or job of that member';
  return kind === 'ticket' ? 'anybody who has it can join' : 'wn can’t know whose device it is';
}
