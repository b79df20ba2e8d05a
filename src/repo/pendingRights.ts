/**
 * The grants and revocations in commits that are stored here, but wait for their time or their past.
 * A copy whose clock is behind folds them late. Without them, it would seal a storage's files for the
 * members of some minutes ago: without a newcomer, and with a device that was just revoked.
 */
import { verifyChain, withExtraCaps, type CapChain } from '../caps/attenuate.js';
import { decodeCap, type ReceivedCap } from '../caps/cap.js';
import { revokesChain } from '../caps/revocation.js';
import { authorizeCommit, type DecodedCommit } from '../caps/verdict.js';
import { orNull } from '../core/errors.js';
import type { LogPosition, Op } from '../core/model/op.js';
import type { ReplicaState } from './replicaState.js';

export interface PendingRights {
  /** The valid capabilities that pending commits carry. Some may be revoked. */
  readonly granted: readonly CapChain[];
  /** True if a pending commit ends this chain, and its author may do that. */
  readonly revokes: (chain: CapChain) => boolean;
}

const NONE: PendingRights = { granted: [], revokes: () => false };

/** An exchange asks many times, and the answer needs all pending commits. */
const cached = new WeakMap<
  ReplicaState,
  { readonly key: string; readonly rights: PendingRights }
>();

export function pendingRights(replica: ReplicaState): PendingRights {
  const { history, authority, fold } = replica;
  const logs = history.allLogs().filter(({ stored, folded }) => stored.seq > folded);
  if (logs.length === 0) return NONE;
  const positions = logs.map(({ number, stored, folded }) => [number, folded, stored.seq]);
  const key = `${authority.revocations.all.length} ${positions.join(' ')}`;
  const known = cached.get(replica);
  if (known?.key === key) return known.rights;
  const commits: DecodedCommit[] = [];
  for (const record of logs) {
    for (let seq = record.folded + 1; seq <= record.stored.seq; seq++) {
      const commit = history.commitOnce({ log: history.logIdOf(record), seq });
      if (!commit.header.groups.some(({ form }) => form === 'control')) continue;
      const decoded = { id: commit.id, header: commit.header, groups: fold.groups.of(commit) };
      fold.groups.release(commit);
      if (opsOf(decoded).some(({ op }) => op === 'grant' || op === 'revoke')) commits.push(decoded);
    }
  }
  const rights = rightsIn(replica, commits);
  cached.set(replica, { key, rights });
  return rights;
}

function rightsIn({ authority }: ReplicaState, commits: readonly DecodedCommit[]): PendingRights {
  const carried = commits
    .flatMap(opsOf)
    .flatMap((op): ReceivedCap | readonly [] =>
      op.op === 'grant' ? (orNull(() => decodeCap(op.cap, op.sig)) ?? []) : [],
    );
  const view = withExtraCaps(authority, carried);
  const lookup = {
    ...view,
    isRevoked: (chain: CapChain, at: LogPosition | null) => authority.isRevoked(chain, at),
    creationChainOf: authority.creationChainOf,
  };
  const revocations = commits
    .filter((commit) => opsOf(commit).some(({ op }) => op === 'revoke'))
    .filter((commit) => authorizeCommit(commit, lookup).ok)
    .flatMap((commit) => opsOf(commit).filter((op) => op.op === 'revoke'));
  return {
    granted: carried.flatMap((cap) => {
      const verified = cap.known ? verifyChain(cap, view) : null;
      return verified?.ok === true ? [verified.chain] : [];
    }),
    revokes: (chain) => revocations.some((op) => revokesChain(op, chain)),
  };
}

function opsOf({ groups }: DecodedCommit): readonly Op[] {
  return groups.flatMap((group) => group?.ops ?? []);
}
