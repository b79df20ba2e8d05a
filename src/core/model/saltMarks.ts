/**
 * The marks with which a salt can begin (`format.md`, "Marks in salts"). A salt is signed with its commit
 * and survives a purge, and a reader that doesn't know a mark takes it for random bytes.
 */
import { startsWithBytes, utf8 } from '../bytes.js';

/** Stored data has these bytes, so none may change. */
export const SALT_MARKS = {
  // Of a control group without ops.
  /** The whole change was made under a claim. */
  change: '\x01',
  /** Only the change's ops on the claimed worknode were made under the claim. */
  file: '\x02',
  /** The claim's late work on the worknode is decided, as far as it is in this commit's past. */
  settled: '\x03',
  entry: '\x04',
  move: '\x05',
  dropped: '\x06',
  answered: '\x07',

  // Of a group with ops.
  server: 'serve',
  gitDate: 'gitd',
  outputs: 'outp',
  release: 'rels',
  /** Files that only a tag is to have. The next change brings the workspace's own back. */
  forTag: 'tagv',
  afterTag: 'tagb',
  printed: '>',
  /** A report of a purge. The next two add to it. */
  checked: 'checked',
  checkedErased: 'checkedfiles',
  checkedKept: 'checkedkeeps',

  // Of a purge's order, about the files that a `.wnignore` names.
  erase: 'eraseign',
  keep: 'keepsign',
} as const;

export type SaltMark = keyof typeof SALT_MARKS;

/** A salt, or its beginning. */
export function markedSalt(mark: SaltMark, rest: Iterable<number> = []): Uint8Array {
  return Uint8Array.of(...utf8(SALT_MARKS[mark]), ...rest);
}

/** Null if the salt doesn't begin with this mark. */
export function saltAfterMark(salt: Uint8Array, mark: SaltMark): Uint8Array | null {
  const text = SALT_MARKS[mark];
  const isMarked = salt[0] === text.charCodeAt(0) && startsWithBytes(salt, utf8(text));
  return isMarked ? salt.subarray(text.length) : null;
}

/** Whether one of a commit's groups has one of these marks. */
export function hasSaltMark(
  groups: readonly ({ readonly salt: Uint8Array } | null)[],
  ...marks: readonly SaltMark[]
): boolean {
  return groups.some((group) => group && marks.some((mark) => saltAfterMark(group.salt, mark)));
}
