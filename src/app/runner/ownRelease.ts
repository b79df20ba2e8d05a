/**
 * Lets the command of `wn claim --ticket` release its own claim and go on. All jobs of a ticket are
 * one device, so the group can't say which job made a release. The command's `wn release` therefore
 * leaves an empty file, at a path that only the command's environment has.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { hasCode } from '../../core/errors.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import type { Context } from '../workspace/context.js';

/** One variable for each token, since a command may run under several claims. */
const variableOf = (token: number): string => `WN_RELEASED_${token}`;

export class OwnReleaseMark {
  readonly variables: Readonly<Record<string, string>>;
  private readonly path: string;

  constructor({ rng }: Context, token: number) {
    this.path = join(tmpdir(), `wn-released-${toHex(rng.bytes(16))}`);
    this.variables = { [variableOf(token)]: this.path };
  }

  get isSet(): boolean {
    return existsSync(this.path);
  }

  remove(): void {
    removeMark(this.path);
  }
}

/** Sets the mark first, because the claim's next renewal may notice the release at any moment. */
export async function markingOwnRelease<T>(
  { env }: Context,
  token: number,
  release: () => Promise<T>,
): Promise<T> {
  const path = env[variableOf(token)];
  const isNew =
    path !== undefined &&
    ignoringSystemErrors(() => (writeFileSync(path, '', { flag: 'wx' }), true)) === true;
  return release().catch((error: unknown) => {
    if (isNew && !hasCode(error, 'unknown_outcome')) removeMark(path);
    throw error;
  });
}

function removeMark(path: string): void {
  ignoringSystemErrors(() => rmSync(path, { force: true }));
}
