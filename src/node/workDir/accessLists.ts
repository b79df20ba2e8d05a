/**
 * Linux's access lists (acl(5)). If a file has one, the group's bits in its mode are only a mask: the
 * most that the list may grant. So the same mode without the list can open the file to its group.
 */
import * as fs from 'node:fs';
import type { AccessLists } from '../../core/modePorts.js';
import { ignoringSystemErrors } from '../disk/faults.js';
import { loadedNativeCalls } from '../disk/nativeCalls.js';
import { withOpenFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY, S_IROTH, S_IRWXG, S_IRWXO } = fs.constants;
const ATTRIBUTES = {
  access: 'system.posix_acl_access',
  default: 'system.posix_acl_default',
} as const;

/** A list is a version (u32), then for each entry a tag (u16), its rights (u16) and an id (u32). */
const HEADER_BYTES = 4;
const ENTRY_BYTES = 8;
const TAGS = { owner: 0x01, group: 0x04, mask: 0x10, others: 0x20 } as const;

export function isAccessList(attribute: string): boolean {
  return attribute === ATTRIBUTES.access || attribute === ATTRIBUTES.default;
}

/** Undefined if the file or folder has none, or can't be opened. */
export function readAccessLists(path: string): AccessLists | undefined {
  if (SYSTEM.files.hasAccessLists !== true) return undefined;
  return ignoringSystemErrors(() =>
    withOpenFile(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, listsOf),
  );
}

function listsOf(fd: number): AccessLists | undefined {
  const native = loadedNativeCalls();
  const names = native?.listAttrsSync(fd).filter(isAccessList) ?? [];
  if (native === undefined || names.length === 0) return undefined;
  const read = (name: string): string | undefined =>
    names.includes(name) ? native.getAttrSync(fd, name)?.toString('base64') : undefined;
  return { access: read(ATTRIBUTES.access), default: read(ATTRIBUTES.default) };
}

/** Whether a list keeps the file's group from reading it, whatever the mode shows. */
export function excludesGroup(lists: AccessLists | undefined): boolean {
  if (lists?.access === undefined) return false;
  const list = Buffer.from(lists.access, 'base64');
  const at = offsetOfRights(list, TAGS.group);
  return at !== null && (list.readUInt16LE(at) & S_IROTH) === 0;
}

/** Whether a list gives some account no right at all, or keeps it from reading what others may read. */
export function shutsAccountOut(lists: AccessLists | undefined): boolean {
  if (lists?.access === undefined) return false;
  const list = Buffer.from(lists.access, 'base64');
  const others = offsetOfRights(list, TAGS.others);
  const isPublic = others !== null && (list.readUInt16LE(others) & S_IROTH) !== 0;
  for (let at = HEADER_BYTES; at + ENTRY_BYTES <= list.length; at += ENTRY_BYTES) {
    const [tag, rights] = [list.readUInt16LE(at), list.readUInt16LE(at + 2)];
    if (tag === TAGS.owner || tag === TAGS.others) continue;
    if (isPublic ? (rights & S_IROTH) === 0 : rights === 0) return true;
  }
  return false;
}

/** Gives a new file or folder this mode and these lists, instead of those that it has inherited. */
export function setModeWithLists(fd: number, mode: number, lists: AccessLists = {}): void {
  const isSet = ignoringSystemErrors(() => (replaceLists(fd, mode, lists), true));
  fs.fchmodSync(fd, isSet || lists.access === undefined ? mode : mode & ~S_IRWXG);
}

function replaceLists(fd: number, mode: number, lists: AccessLists): void {
  const native = loadedNativeCalls();
  if (SYSTEM.files.hasAccessLists !== true || native === undefined) return;
  for (const name of native.listAttrsSync(fd).filter(isAccessList)) native.removeAttrSync(fd, name);
  if (lists.default !== undefined)
    native.setAttrSync(fd, ATTRIBUTES.default, Buffer.from(lists.default, 'base64'));
  if (lists.access !== undefined)
    native.setAttrSync(fd, ATTRIBUTES.access, withMode(Buffer.from(lists.access, 'base64'), mode));
}

/** Setting a list sets the mode, too. The list's own could open the file until the next `chmod`. */
function withMode(list: Buffer, mode: number): Buffer {
  const [mask, others] = [offsetOfRights(list, TAGS.mask), offsetOfRights(list, TAGS.others)];
  if (mask !== null) list.writeUInt16LE((mode & S_IRWXG) >> 3, mask);
  if (others !== null) list.writeUInt16LE(mode & S_IRWXO, others);
  return list;
}

function offsetOfRights(list: Buffer, tag: number): number | null {
  for (let at = HEADER_BYTES; at + ENTRY_BYTES <= list.length; at += ENTRY_BYTES)
    if (list.readUInt16LE(at) === tag) return at + 2;
  return null;
}
