/** Roles, rights and their ends, as a plain screen says them. `--verbose` has the single rights. */
import type { MemberResult } from '../../app/members/list.js';
import { actsText, type RightResult } from '../../app/results/capabilities.js';
import type { Style } from '../output.js';

export const NOTHING_CHANGED = 'Nothing was changed. To go on, leave out --dry-run.';

/** A copy on a server is a writer by its role, and gets a vote when it begins to decide. */
function isAnchor({ kind, role, act, devices }: MemberResult): boolean {
  const isLoneWriter = kind === 'person' && role === 'writer' && devices.length === 1;
  return act.includes('vote') && (kind === 'anchor' || isLoneWriter);
}

/** `writer`, `CI writer below builds`, `anchor`. */
export function roleTitle(member: MemberResult): string {
  const { kind, role, path } = member;
  if (isAnchor(member)) return 'anchor';
  return { person: role, ci: `CI ${role}`, anchor: 'server' }[kind] + folderText(path);
}

/** `a writer`, `an owner until 2026-12-24 10:00`. */
export function roleInProse(member: MemberResult, { time }: Style): string {
  const title = roleTitle(member);
  const until = member.expires === null ? '' : ` until ${time(member.expires)}`;
  return `${/^[aeiou]/.test(title) ? 'an' : 'a'} ${title}${until}`;
}

export function isMachine(member: MemberResult): boolean {
  return member.kind === 'anchor' || isAnchor(member);
}

/** `in 7 days`, `2 hours ago`, `on 2026-12-24`. */
export function whenInProse(isoTime: string, { when }: Style): string {
  return when(isoTime).replace(/^(?=\d{4}-)/, 'on ');
}

/** `may write below tasks, ends in 7 days`. */
export function rightInProse({ act, path, fields, expires }: RightResult, style: Style): string {
  const isWriting = ['write', 'create', 'delete'].some((one) => act.includes(one));
  const usual = isWriting ? `write${folderText(path)}` : 'read';
  const may = act.includes('admin') ? 'administer' : usual;
  const only = fields === undefined ? '' : `, only the fields ${fields.join(', ')}`;
  const end = expires === null ? '' : `, ends ${whenInProse(expires, style)}`;
  return `may ${actsText(act) === 'everything' ? 'do everything' : may}${only}${end}`;
}

function folderText(path: string | null): string {
  return path === null ? ' in a deleted folder' : path === '' ? '' : ` below ${path}`;
}
