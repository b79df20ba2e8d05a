/** Shows `wn anchors status`, and the change of an anchor, on a plain screen. */
import {
  rightlessAdvice,
  whyVoteless,
  type GroupStatusResult,
  type MemberStatusResult,
} from '../../app/anchors/groupStatus.js';
import { anchorLagText } from '../../app/anchors/holdings.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { namesInProse } from '../../app/results/inWords.js';
import { FORKED_REPAIR, FORKED_TEXT } from '../../app/workspace/ledgerForks.js';
import { printText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import type { TextOutput } from '../output.js';
import { addressText } from './addresses.js';
import type { AddAnchorResult } from '../../app/anchors/addAndRemove.js';
import type { RetireAnchorResult } from '../../app/members/retireAnchor.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { wn } from '../../core/hints/commandLine.js';

/** An anchor goes by the name of its remote, as in the output of `wn sync`. */
export function renderAnchorsScreen(
  status: GroupStatusResult,
  remotes: readonly Remote[],
  remoteNames: RemoteNames,
  out: TextOutput,
): void {
  const { members, lost, needsRecovery = false, forked = false } = status;
  const { style } = out;
  const mark = style.yellow('!');
  const nameOf = ({ device, name, address }: MemberStatusResult): string =>
    remotes.find(({ url }) => url === address)?.name ?? deviceNameOrShortKey(device, name);
  const [first] = members;
  if (members.length === 1 && first?.address === '' && !needsRecovery && !forked) {
    renderLoneCopy(first, remoteNames.get(first.device), out);
  } else {
    out.fittedTable(
      members.map((each) => [
        style.bold(nameOf(each)),
        each.address === '' ? 'no address' : addressText(each.address, style),
        stateText(each),
      ]),
    );
    out.prose(outcomeText(status));
  }
  for (const [problem, group] of Map.groupBy(
    members,
    ({ problem }) => problem && out.printed(problem),
  ))
    if (problem !== undefined) out.prose`${mark} ${namesInProse(group.map(nameOf))}: ${problem}`;
  for (const member of members) {
    const { device, hint, rightless } = member;
    const name = nameOf(member);
    const isRemote = remotes.some(({ url }) => url === member.address);
    const argument = isRemote ? name : device;
    if (hint !== undefined && !forked)
      out.prose`${mark} ${name} can’t vote: ${whyVoteless(member)}; to let it vote again: ${printText(hint, { ...out.invocation, nameOf: () => argument })}`;
    if (rightless === true) {
      const { what, goal, command } = rightlessAdvice(member, needsRecovery, argument);
      out.prose`${mark} ${name} ${what}; ${goal}: ${command}`;
    }
  }
  if (forked) out.prose`${mark} ${FORKED_TEXT}; ${FORKED_REPAIR}`;
  for (const { file, entries } of lost)
    out.prose`${mark} the recovered group lacks ${entries} of the decisions that this copy had: they are void, and kept in ${file}`;
  const isOneSilent = members.some(
    ({ state, address }) => state === 'unreachable' && address !== '',
  );
  if (isOneSilent && !needsRecovery && !forked)
    out.nextStep('If one has moved, or is lost for good', wn('help', ['anchors']));
}

/** `remote` leads to that copy. */
function renderLoneCopy(
  { device, name, state }: MemberStatusResult,
  remote: string | undefined,
  out: TextOutput,
): void {
  const copy = remote ?? `the device ${deviceNameOrShortKey(device, name)}`;
  if (state === 'leader') {
    out.prose`Strong commits work. They are decided by ${copy} alone.`;
    return out.nextStep('To add an anchor', wn('anchors add', ['ADDRESS']));
  }
  out.prose`Strong commits don’t work now. Only ${copy} decides them, and it doesn’t answer.`;
  out.nextStep('To see why', wn('doctor'));
}

/** `hasVotedHere` is true if this copy was a voter before. */
export function renderAnchorAdded(
  { remote, address, voters, founderLeft, storage, ssh, here }: AddAnchorResult,
  hasVotedHere: boolean,
  out: TextOutput,
): void {
  const name = out.style.bold(remote);
  if (here === true) {
    out.prose('This device now decides strong commits alone.');
    return out.prose('Other devices need a remote that leads to it.');
  }
  if (ssh === true || storage === true) {
    out.prose`${name} now decides strong commits. While it is away, only ordinary commits work.`;
    const needs = ssh === true ? 'it as a remote' : 'access to it, and this version of wn';
    return out.prose`Every device needs ${needs}.`;
  }
  out.prose`Added ${addressText(address, out.style)} as an anchor. Its name here is ${name}.`;
  if (founderLeft && hasVotedHere) out.prose('It decides strong commits in place of this device.');
  renderSpareAnchors(voters, out);
}

export function renderAnchorRemoved(
  { voters, storage, secondAddress, rightEnded, unconfirmed, dryRun }: RetireAnchorResult,
  name: string,
  out: TextOutput,
): void {
  const stops = dryRun ? 'would no longer decide' : 'no longer decides';
  const where = secondAddress === true ? ' at that address' : '';
  const heir = storage === true ? ` This device ${dryRun ? 'would' : 'does'}.` : '';
  const access =
    rightEnded && !unconfirmed ? `, and ${dryRun ? 'would get' : 'gets'} no further commits` : '';
  out.prose`${out.style.bold(name)} ${stops} strong commits${where}${access}.${heir}`;
  if (!(dryRun ?? storage ?? secondAddress)) renderSpareAnchors(voters, out);
}

function renderSpareAnchors(voters: number, out: TextOutput): void {
  // How many more may fail isn't known here, since some may have failed already.
  const majority = Math.floor(voters / 2) + 1;
  if (majority < voters)
    return out.prose`Strong commits need ${majority} of the ${voters} anchors.`;
  const more = voters === 1 ? 'two' : 'one';
  out.nextStep(`Add ${more} more, so work goes on if one fails`, wn('anchors add', ['ADDRESS']));
}

function stateText({ state, role, lacks, storage, ssh }: MemberStatusResult): string {
  if (state === 'unreachable') return 'doesn’t answer';
  if (state === 'voteless') return 'can’t vote';
  if (storage === true || ssh === true) return 'decides';
  const data = lacks === undefined ? 'up to date' : `lacks ${anchorLagText(lacks)}`;
  return state === 'leader' ? `${data}, leads` : role === 'learner' ? `${data}, no voter` : data;
}

function outcomeText({ members, leader, needsRecovery, forked }: GroupStatusResult): string {
  const voters = members.filter(({ role }) => role === 'voter');
  const voting = voters.filter(({ state }) => state === 'leader' || state === 'follower').length;
  const needed = Math.floor(voters.length / 2) + 1;
  if (needsRecovery === true || forked === true) return 'Strong commits don’t work.';
  if (voting < needed) {
    const why = voters.length === 1 ? '' : ` They need ${needed} of the ${voters.length} voters.`;
    return `Strong commits don’t work now.${why}`;
  }
  if (leader === null) return 'Strong commits wait until the anchors have elected a leader.';
  const spare = voting - needed;
  if (spare > 0)
    return `Strong commits work. ${spare === 1 ? 'One anchor' : `${spare} anchors`} may fail.`;
  if (voters.length === 1) return 'Strong commits work.';
  return `Strong commits work, but no ${voting < voters.length ? 'other ' : ''}anchor may fail.`;
}
