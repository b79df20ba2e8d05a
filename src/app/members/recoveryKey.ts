/** Replaces the recovery key. */
import { rmSync } from 'node:fs';
import { encodeRecoveryKey } from '../../caps/recovery.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { parseDevice, showDevice, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { fetchBeforeEnding, sendEnding } from '../rights/endingExchange.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { writeSecretFile } from '../workspace/secretFile.js';
import { decide, refreshRoster, voteOf, type DecisionOptions, type WithVote } from './decide.js';
import { voteResult, type OpenVote } from './list.js';
import { startedRoster } from './names.js';

export interface RecoveryKeyResult extends WithVote {
  /** The public half. */
  readonly key: string;
  /** Null if another owner has made the key. */
  readonly file: string | null;
  /** Open votes for other keys. */
  readonly rivals?: readonly OpenVote[];
}

const OTHER_FILE = safeAndNext('nothing was changed', 'name another file with --out');

/** Makes a key in `file`, and asks that it replace the old one. */
export async function makeRecoveryKey(
  context: Context,
  repository: Repository,
  file: string,
  options: DecisionOptions,
): Promise<RecoveryKeyResult> {
  const { replica, location } = repository;
  if (pathInside(location.root, file) !== null) {
    throw new WnError('usage', 'the recovery key would be inside the workspace', {
      safe: 'nothing was changed',
      hint: 'name a file outside of it with --out',
    });
  }
  const seed = replica.ports.rng.bytes(32);
  const text = encodeRecoveryKey({ ws: replica.ws, name: replica.config.name, seed });
  // The file comes first, since a key that nobody has would end the old one for nothing.
  await writeSecretFile(file, text, OTHER_FILE);
  const { publicKey } = signerFromSeed(seed);
  try {
    return { ...(await replaceBy(context, repository, publicKey, options)), file };
  } catch (error) {
    const isRefused =
      error instanceof WnError &&
      !['unknown_outcome', 'interrupted'].includes(error.code) &&
      replica.authority.roster.head?.recovery?.key !== publicKey;
    if (isRefused) rmSync(file, { force: true });
    throw error;
  }
}

/** Votes for the key that another owner has made. */
export async function agreeToRecoveryKey(
  context: Context,
  repository: Repository,
  typedKey: string,
  options: DecisionOptions,
): Promise<RecoveryKeyResult> {
  const { replica } = repository;
  const key = parseDevice(typedKey);
  await refreshRoster(context, repository, options);
  const roster = startedRoster(replica);
  if (roster.head?.recovery?.key === key) return { key: showDevice(key), file: null };
  const isProposed = roster
    .proposals(context.clock.wallMs())
    .some(({ changes }) =>
      changes.some((one) => one.change === 'replaceRecoveryKey' && one.key === key),
    );
  if (isProposed) return replaceBy(context, repository, key, options);
  throw new WnError('not_found', 'no owner has proposed that recovery key, or the vote has ended', {
    safe: 'nothing was changed',
    hint: say`see the open votes with ${wn('member list')}, or make a key: ${wn('member recovery-key', { out: 'FILE' })}`,
  });
}

async function replaceBy(
  context: Context,
  repository: Repository,
  key: DeviceId,
  options: DecisionOptions,
): Promise<RecoveryKeyResult> {
  const { replica } = repository;
  // Rights that the old key has given end with it, and their work must stay.
  const fetch = await fetchBeforeEnding(context, repository);
  await refreshRoster(context, repository, options);
  const rivals = startedRoster(replica)
    .proposals(context.clock.wallMs())
    .filter(({ changes }) =>
      changes.some((one) => one.change === 'replaceRecoveryKey' && one.key !== key),
    )
    .map((proposal) => voteResult(replica, proposal));
  const change = { change: 'replaceRecoveryKey', key } as const;
  const outcome = await decide(context, repository, [change], 'replace the recovery key', options);
  if (outcome.state === 'revoked') throw outcome.error;
  await sendEnding(context, repository, fetch);
  const isOpen = outcome.state === 'voted' && rivals.length > 0;
  return {
    key: showDevice(key),
    file: null,
    ...voteOf(replica, outcome),
    ...(isOpen && { rivals }),
  };
}
