/** Shows members, invitations and the end of rights on a plain screen. `members.ts` has the text for pipes. */
import type { UserText } from '../../core/phrase.js';
import { basename } from 'node:path';
import type { InvitationResult } from '../../app/members/invitations.js';
import type { MemberResult } from '../../app/members/list.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { countWithNoun } from '../../app/results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { namesInProse } from '../../app/results/inWords.js';
import type { RevokeResult } from '../../app/rights/endRights.js';
import { holderText } from '../../app/rights/holders.js';
import { asTyped, elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { TextOutput } from '../output.js';
import { rightInProse, roleInProse, roleTitle, whenInProse } from './memberWords.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';

const DEVICES_NAMED_MAX = 3;
const RIGHTS_LISTED_MAX = 6;

export interface MemberRowOptions {
  readonly marksSelf?: boolean;
  /** True for a member whose devices have rights beyond the role. */
  readonly hasMore?: (member: MemberResult) => boolean;
  readonly anchorNames?: RemoteNames | undefined;
}

/** Name, role and devices, and the end of a membership that has one. */
export function renderMemberRows(
  members: readonly MemberResult[],
  out: TextOutput,
  { marksSelf = false, hasMore, anchorNames }: MemberRowOptions,
): void {
  out.fittedTable(
    members.map((member) => {
      const { name, kind, self, devices, state, expires } = member;
      const asAnchor = kind === 'anchor' ? anchorNames?.get(devices[0]?.device ?? '') : undefined;
      const ends = state === 'expired' ? 'ended' : 'ends';
      const end = expires === null ? [] : [`${ends} ${whenInProse(expires, out.style)}`];
      const facts = [
        ...(asAnchor === undefined ? [keysText(member, 'ticket', 'on ')] : []),
        ...(state === 'removed' ? ['removed'] : end),
      ];
      return [
        out.style.bold(`${marksSelf && self ? '*' : ' '} ${asAnchor ?? name}`),
        roleTitle(member) + (hasMore?.(member) === true ? ', and more' : ''),
        facts.join('; '),
      ];
    }),
  );
}

/** The member's devices and open invitations. `ciNoun` is the word for the latter in a CI system. */
export function keysText(member: MemberResult, ciNoun: string, beforeDevices = ''): string {
  const { kind, devices, invitations } = member;
  const names = devices.map((one) => one.name ?? '(no name yet)');
  const open = countWithNoun(invitations.length, kind === 'ci' ? ciNoun : 'open invitation');
  const keys = [
    ...(names.length > 0 ? [beforeDevices + firstFew(names, DEVICES_NAMED_MAX)] : []),
    ...(invitations.length > 0 ? [open] : []),
  ];
  return keys.join('; ') || `no ${kind === 'ci' ? ciNoun : 'device'}`;
}

/** Without the invitation itself. `isNew` is true if the command adds the member. */
export function renderInvitationScreen(
  result: InvitationResult,
  isNew: boolean,
  out: TextOutput,
): void {
  const { member, file, expires, next, vote } = result;
  const { style } = out;
  const [name, role] = [style.bold(member.name), roleInProse(member, style)];
  if (vote !== undefined) {
    if (isNew) return out.prose`Once the owners agree, ${name} is ${role}.`;
    return out.prose`Once the owners agree, that device belongs to ${name}.`;
  }
  if (isNew) out.prose`Added ${name} as ${role}.`;
  if (next !== undefined) {
    if (!isNew) out.prose`Added that device to ${name}.`;
    return out.nextStep('On that device, run', next);
  }
  const noun = member.kind === 'ci' ? 'ticket' : 'invitation';
  const what = isNew ? `the ${noun}` : `a new ${noun} for ${member.name}`;
  if (file !== null) out.prose`Wrote ${what} to ${style.folder(file)}.`;
  else if (!isNew) out.prose`Made ${what}.`;
  const subject = file === null ? `The ${noun} below` : 'It';
  const end = expires === null ? '' : ` It ends ${whenInProse(expires, style)}.`;
  const uses = member.kind === 'ci' ? 'any number of jobs' : 'one device';
  out.prose`${subject} is a secret, and works for ${uses}.${end}`;
  if (result.lacks === 'remote')
    return renderMissingRemote(wn('member invite', [member.name], { out: 'FILE' }), out);
  if (result.lacks === 'decider') {
    out.nextStep(
      'It can’t work through this folder, so on the new device, run',
      elsewhere(wn('id')),
    );
    return out.nextStep('Then here', wn('member invite', [member.name], { key: 'KEY' }));
  }
  if (member.kind === 'ci') return renderTicketSteps(member, out);
  if (file === null)
    return out.nextStep('On the new device, run this and paste it', elsewhere(wn('join')));
  const join = elsewhere(wn('join', [asTyped(basename(file))]));
  out.nextStep('Copy it to the new device, and run there', join);
}

function renderTicketSteps({ name, invitations }: MemberResult, out: TextOutput): void {
  out.nextStep('Store it as WN_TICKET, and add to each command', '--ticket env:WN_TICKET');
  if (invitations.length < 2) return;
  const endOld = wn('member set', [name], { 'end-old-secrets': true });
  out.nextStep('Older tickets still work. Once the jobs have this one', endOld);
}

export interface EndedOptions {
  /** False after a change of role, which leaves each device with a right that `remaining` doesn't list. */
  readonly isRemoval: boolean;
  readonly anchorNames?: RemoteNames | undefined;
}

/** Says who has lost access. */
export function renderEndedRights(
  { revoked, remaining = [], voters = [], dryRun }: RevokeResult,
  out: TextOutput,
  { isRemoval, anchorNames }: EndedOptions,
): void {
  const staying = new Set(remaining.map(({ device }) => device));
  const tickets = revoked.filter(({ kind }) => kind === 'ticket');
  const held = revoked.filter(({ kind }) => kind !== 'ticket');
  const gone = held.filter(({ device }) => isRemoval && !staying.has(device));
  const nameOf = (cap: (typeof held)[number]): string =>
    anchorNames?.get(cap.device) ?? holderText(cap);
  if (gone.length > 0) {
    const names = namesInProse([...new Map(gone.map((cap) => [cap.device, nameOf(cap)])).values()]);
    const acts = gone.some(({ act }) => act.includes('write')) ? 'read or write' : 'read';
    out.prose`${names} ${dryRun ? 'could' : 'can'} no longer ${acts}.`;
  }
  for (const { device } of voters.filter(({ votes }) => dryRun ?? !votes)) {
    const cap = held.find((one) => one.device === device);
    const name = cap === undefined ? deviceNameOrShortKey(device, null) : nameOf(cap);
    out.prose`${name} ${dryRun ? 'would no longer decide' : 'no longer decides'} strong commits.`;
  }
  const single = held.filter((cap) => !gone.includes(cap));
  for (const cap of single.slice(0, RIGHTS_LISTED_MAX))
    out.prose`${nameOf(cap)} ${dryRun ? 'would lose' : 'has lost'} one right (${rightInProse(cap, out.style)}).`;
  if (single.length > RIGHTS_LISTED_MAX)
    out.prose`The same holds for ${countWithNoun(single.length - RIGHTS_LISTED_MAX, 'more right')}.`;
  if (tickets.length === 0) return;
  const ids = namesInProse([...new Set(tickets.map(({ cap }) => cap.slice(0, 10)))]);
  const [noun, works] =
    tickets.length === 1 ? ['invitation or ticket', 'works'] : ['invitations or tickets', 'work'];
  out.prose`The ${noun} ${ids} ${dryRun ? 'would no longer work' : `no longer ${works}`}.`;
}

/** In place of the next step of an invitation or a ticket whose only address is this folder. */
export function renderMissingRemote(invite: UserText, out: TextOutput): void {
  out.prose('No other machine can use it, because this workspace has no copy that they reach.');
  out.nextStep('Make one', wn('clone', [workspacePath(''), 'HOST:DIR']));
  out.nextStep('Then invite again', invite);
  out.nextStep('Or connect two devices directly', wn('pair'));
}
