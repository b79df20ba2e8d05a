/** Reads a recovery key, which has every right in its workspace. */
import { rootCap, type SignedCap } from '../../caps/cap.js';
import { parseRecoveryKey } from '../../caps/recovery.js';
import { capOfEnrolment } from '../../caps/roster/roster.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { RECOVERY_FILE_BYTES_MAX } from '../../core/limits.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { sizeText } from '../../core/text/sizes.js';
import { readAtMost } from '../../node/disk/readFile.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from './context.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

export interface RecoveryKeyWithCap {
  readonly key: Signer;
  /** The capability that the genesis commit or the roster gives the key. */
  readonly root: SignedCap;
}

export interface RecoveryFile {
  readonly ws: WorkspaceId;
  readonly name: string;
  readonly key: Signer;
}

export function readRecoveryFile(context: Context, file: string): RecoveryFile {
  const { ws, name, seed } = parseRecoveryKey(readText(resolveTyped(context.cwd, file)));
  return { ws, name, key: signerFromSeed(seed) };
}

/** Throws `not_found`, `invalid`, or `denied` if the key belongs to another workspace. */
export function readRecoveryKey(
  context: Context,
  replica: Replica,
  file: string,
): RecoveryKeyWithCap {
  return checkRecoveryKey(replica, readRecoveryFile(context, file));
}

export function checkRecoveryKey(replica: Replica, { ws, key }: RecoveryFile): RecoveryKeyWithCap {
  const genesis = replica.authority.genesis();
  if (ws === replica.ws && genesis === null) {
    throw new WnError('not_found', 'the history of this workspace is not here yet', {
      safe: 'nothing was changed',
      hint: say`run it in a copy that has it, or restore one: ${wn('restore-backup', ['FILE', 'DIR'], { C: null })}`,
    });
  }
  const { roster } = replica.authority;
  if (ws === replica.ws && roster.head !== null) {
    const { recovery } = roster.head;
    const enrolment = recovery?.key === key.publicKey ? roster.enrolment(recovery.cap) : null;
    if (enrolment !== null) return { key, root: capOfEnrolment(enrolment) };
    const isEnded = roster.key(key.publicKey) !== null;
    const what = isEnded ? 'is no longer valid' : 'isn’t known here';
    const next = isEnded
      ? 'use the present one'
      : say`if the owners have chosen it, first run ${wn('pull')}`;
    throw new WnError('denied', `that recovery key ${what}`, {
      safe: 'nothing was changed',
      hint: next,
    });
  }
  if (ws === replica.ws && genesis?.recovery === key.publicKey) {
    return { key, root: rootCap(ws, genesis.creator, key.publicKey) };
  }
  throw new WnError('denied', 'that recovery key is of another workspace', {
    safe: 'nothing was changed',
    hint: `this one is ${showId(replica.ws)}`,
  });
}

function readText(file: string): string {
  const advice = {
    safe: 'nothing was changed',
    hint: `name the file that ${commandName('init')} wrote`,
  };
  let bytes: Uint8Array | null;
  try {
    bytes = readAtMost(file, RECOVERY_FILE_BYTES_MAX);
  } catch (cause) {
    throw new WnError('not_found', `the recovery key can’t be read: ${file}`, { ...advice, cause });
  }
  if (bytes !== null) return decodeSettingsFile(bytes);
  const limit = sizeText(RECOVERY_FILE_BYTES_MAX);
  throw new WnError('invalid', `${file} is over ${limit}, so it is not a recovery key`, advice);
}
