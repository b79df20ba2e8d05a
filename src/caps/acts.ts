/**
 * Rights: the bits of a capability's `act`, and their names on the command line. `verdict.ts`
 * decides what each right permits.
 */
import { WnError } from '../core/errors.js';

export const RIGHT_BITS = {
  read: 1,
  create: 2,
  write: 4,
  delete: 8,
  delegate: 16,
  admin: 32,
  strong: 64,
  execute: 128,
  vote: 256,
  purge: 512,
} as const;

export type RightName = keyof typeof RIGHT_BITS;

const NAMES = Object.keys(RIGHT_BITS) as readonly RightName[];

/** All rights that this version knows. A greater number includes an unknown right. */
export const ALL_RIGHTS: number = NAMES.reduce((bits, name) => bits | RIGHT_BITS[name], 0);

/**
 * The rights that `--act write` grants. Writing is of no use without reading, creating and
 * deleting.
 */
export const WRITE_RIGHTS: number =
  RIGHT_BITS.read | RIGHT_BITS.create | RIGHT_BITS.write | RIGHT_BITS.delete;

/** Checks that `acts` includes every right of `needed`. Both must be at most `ALL_RIGHTS`. */
export function hasRights(acts: number, needed: number): boolean {
  return (acts & needed) === needed;
}

export function countRights(acts: number): number {
  return NAMES.filter((name) => hasRights(acts, RIGHT_BITS[name])).length;
}

/** Parses a comma-separated list of rights. Throws `usage` for an empty list or an unknown name. */
export function parseRights(text: string): number {
  return text.split(',').reduce((bits, part) => {
    const name = NAMES.find((known) => known === part.trim());
    if (name === undefined) {
      throw new WnError('usage', `${JSON.stringify(part.trim())} is not a right`, {
        hint: `rights: ${NAMES.join(', ')}; write means read, create, write and delete`,
      });
    }
    return bits | (name === 'write' ? WRITE_RIGHTS : RIGHT_BITS[name]);
  }, 0);
}

/** Names of all rights in `acts`, in the order of the bits. */
export function formatRights(acts: number): string {
  return NAMES.filter((name) => hasRights(acts, RIGHT_BITS[name])).join(',');
}

/** The shortest value of `--act` that gives these rights. */
export function rightsAsTyped(acts: number): string {
  const implied = hasRights(acts, WRITE_RIGHTS) ? WRITE_RIGHTS & ~RIGHT_BITS.write : 0;
  return formatRights(acts & ~implied);
}
