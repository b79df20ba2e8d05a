/** A member's terms in words, and as the flags of the command that asks for them. */
import { formatRights } from '../../caps/acts.js';
import type { MemberRole } from '../../caps/enrolment.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterMember, RosterProposal } from '../../caps/roster/records.js';
import {
  ANCHOR_RIGHTS,
  ROLE_RIGHTS,
  type MemberKind,
  type MemberTerms,
} from '../../caps/roster/terms.js';
import { showDevice } from '../../core/model/ids.js';
import { wn, workspacePath, type CommandFlags } from '../../core/hints/commandLine.js';
import { joinTexts, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { rightText, showTimeOrNull } from './capabilities.js';

export interface MemberTermsResult {
  readonly kind: MemberKind;
  readonly role: MemberRole;
  readonly act: readonly string[];
  /** The folder that it may change: `''` is the whole workspace, null a deleted folder. */
  readonly path: string | null;
  /** The end of the membership. */
  readonly expires: string | null;
}

export function memberTermsResult(
  replica: Replica,
  { kind, terms }: RosterMember,
): MemberTermsResult {
  const act = formatRights(terms.act).split(',').sort();
  return {
    kind,
    role: terms.role,
    act,
    path: pathOf(replica, terms),
    expires: showTimeOrNull(terms.exp),
  };
}

function pathOf({ view, root }: Replica, { scope }: MemberTerms): string | null {
  return view.pathOf(scope.at(-1) ?? root);
}

export function hasUsualRights({ kind, role, act }: MemberTermsResult): boolean {
  const usual = kind === 'anchor' ? ANCHOR_RIGHTS : ROLE_RIGHTS[role];
  return formatRights(usual).split(',').sort().join() === act.join();
}

/** `writer`, `CI system, writer below builds`, `reader with read,execute`. Without the end. */
export function roleText(terms: MemberTermsResult): string {
  const { kind, role, act, path } = terms;
  const isUsual = hasUsualRights(terms);
  const right = { act, path: '', from: null, expires: null, valid: true };
  const machine = act.includes('vote') ? 'anchor' : 'server';
  const title = { person: role, ci: `CI ${role}`, anchor: machine }[kind];
  const below = path === null ? ' in a deleted folder' : path === '' ? '' : ` below ${path}`;
  return `${title}${isUsual ? '' : ` (${rightText(right)})`}${below}`;
}

/** What an owner types to agree. */
export function commandOfVote(replica: Replica, { changes, timeMs }: RosterProposal): UserText {
  // Beside other changes, a removal is that of revoked devices, which each command adds by itself.
  const typed = changes.filter(
    ({ change }, at) => change !== 'removeKeys' || at === changes.length - 1,
  );
  return joinTexts(
    typed.map((change) => commandFor(replica, change, timeMs)),
    ' && ',
  );
}

function commandFor(replica: Replica, change: RosterChange, timeMs: number): UserText {
  if (change.change === 'replaceRecoveryKey')
    return wn('member recovery-key', { key: showDevice(change.key) });
  if (!('name' in change)) return wn('member list');
  const { name } = change;
  switch (change.change) {
    case 'set':
      return wn('member set', [name], flagsFor(replica, change.terms, timeMs));
    case 'rename':
      return wn('member set', [name], { name: change.to });
    case 'remove':
      return wn('member remove', [name]);
    case 'removeKeys':
      return joinTexts(
        change.keys.map((key) => wn('device revoke', [showDevice(key)])),
        ' && ',
      );
    default: {
      const key = change.keys.map((each) => showDevice(each.key));
      return change.change === 'add'
        ? wn('member add', [name], { ...flagsFor(replica, change.terms, timeMs), key })
        : wn('member invite', [name], { key });
    }
  }
}

function flagsFor(
  replica: Replica,
  terms: MemberTerms,
  timeMs: number,
): CommandFlags<'member set'> {
  const { role, act, exp } = terms;
  const path = pathOf(replica, terms);
  const hours = Math.max(1, Math.round(((exp ?? 0) - timeMs) / 3_600_000));
  return {
    role,
    act: act === ROLE_RIGHTS[role] ? null : formatRights(act),
    path: path ? workspacePath(path) : null,
    expires: exp === null ? null : hours % 24 === 0 ? `${hours / 24}d` : `${hours}h`,
  };
}
