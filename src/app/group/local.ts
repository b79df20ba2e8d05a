/**
 * Decides for a consensus group whose only voter is this repository. No server is needed: a command
 * decides its own requests while it holds the repository's lock. Lease deadlines are stored between
 * commands, and start anew after a reboot.
 */
import type { Signer } from '../../core/model/crypto.js';
import { STRONG_ACTIONS_MAX } from '../../consensus/limits.js';
import type { GroupStatus } from '../../consensus/driver/decider.js';
import { RunningMember } from '../../consensus/driver/member.js';
import type { MemberOptions } from '../../consensus/driver/options.js';
import { isConfiguring } from '../../consensus/driver/proposals.js';
import { WriteAheadLog } from '../../consensus/driver/wal.js';
import { attest } from '../../consensus/strong/fresh.js';
import { genesisOf } from '../../consensus/strong/group.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import { Leases, type Expired } from '../../consensus/strong/leases.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { decide } from '../../consensus/ledger/loneVoter.js';
import type {
  Attestation,
  Inquiry,
  Member as GroupMember,
  SignedRequest,
} from '../../consensus/strong/types.js';
import { key } from '../../repo/index/tables.js';
import type { Replica } from '../../repo/replica.js';
import { seatOf, takeSeat } from '../../repo/seat.js';
import { votersAtWork } from '../workspace/voting.js';
import type { GroupAccess } from './access.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { newNonce, signedRequest } from './requests/requests.js';
import { hasRight } from './requests/rights.js';

/** Raft's tick, in milliseconds. Short, because a lone voter waits for nobody. */
const TICK_MS = 100;
/** In the index, since deadlines are void after a restart of the machine anyway. */
const LEASES = key.meta('leases');

export class AloneAccess implements GroupAccess {
  constructor(private readonly copy: LedgerCopy) {}

  async submit(
    requests: readonly SignedRequest[],
    timeoutMs: number,
  ): Promise<readonly Settled[] | null> {
    const { replica, signer } = this.copy.repository;
    const { ports, genesis } = replica;
    // This first check needs no lock.
    if (votersAtWork.has(replica) || !decidesAlone(replica, await this.copy.open())) return null;
    return this.copy.grow(async (ledger) => {
      const voter = await loneVoter(replica, ledger);
      if (voter === null || (await signer()).publicKey !== voter.device) return null;
      if (requests.length === 0 && isTimed(replica, ledger)) return [];
      if (genesis !== null) await takeSeat(ports, genesis.header.epoch);
      return decideAlone(replica, ledger, voter, await signer(), requests, timeoutMs);
    });
  }

  /**
   * Like `submit`, but only writes the ledger. The next `submit` or `read` applies the entries and
   * ends expired claims. So the holder of one may still write, which is safe: nobody else gets the
   * worknode before the ledger has the claim's end.
   */
  async append(requests: readonly SignedRequest[]): Promise<readonly Settled[] | null> {
    const { replica, signer } = this.copy.repository;
    const { storage, clock } = replica.ports;
    if (votersAtWork.has(replica) || !decidesAlone(replica, await this.copy.open())) return null;
    return this.copy.append(async (ledger) => {
      const [voter, own] = [await loneVoter(replica, ledger), await signer()];
      const raft = await WriteAheadLog.left(storage, ledger);
      if (voter?.device !== own.publicKey || raft.hasEntries) return null;
      const term = Math.max(ledger.state.term, raft.term + 1);
      return decide(
        ledger,
        { member: voter.id, signer: own, term, nowMs: clock.wallMs() },
        requests,
      );
    });
  }

  async read(timeoutMs: number): Promise<number | null> {
    const isRead = (await this.isCurrent()) || (await this.submit([], timeoutMs)) !== null;
    return isRead ? (await this.copy.open()).head().index : null;
  }

  async status(): Promise<GroupStatus | null> {
    const ledger = await this.copy.open();
    const voter = await loneVoter(this.copy.repository.replica, ledger);
    if (voter === null) return null;
    const { device, address } = voter;
    const { group, term, index: commit } = ledger.state;
    const members = [{ device, address, role: 'voter', state: 'leads' } as const];
    return { group: group.id, term, leader: device, commit, members };
  }

  async attest(inquiry: Inquiry): Promise<readonly Attestation[] | null> {
    const { replica, signer } = this.copy.repository;
    const ledger = await this.copy.open();
    const voter = await loneVoter(replica, ledger);
    return voter && [attest(ledger.state, voter.id, inquiry, await signer())];
  }

  /** True if nothing is left to decide or to apply. */
  async isCurrent(): Promise<boolean> {
    const { replica } = this.copy.repository;
    const ledger = await this.copy.open();
    if (votersAtWork.has(replica) || replica.strong.index < ledger.head().index) return false;
    return (await loneVoter(replica, ledger)) !== null && isTimed(replica, ledger);
  }
}

/**
 * True if this device is the group's only member. Also true in a copy of the repository, which may
 * not vote; `loneVoter` excludes copies.
 */
export function decidesAlone({ device }: Replica, ledger: Ledger): boolean {
  const { voters, outgoing, learners } = ledger.state.configuration;
  const isAlone = voters.length + outgoing.length + learners.length === 1;
  return isAlone && voters[0]?.device === device;
}

/**
 * This repository's member, if it is the only voter. Null otherwise, and in a copied or restored
 * repository, which has no seat.
 */
export async function loneVoter(replica: Replica, ledger: Ledger): Promise<GroupMember | null> {
  const [only] = ledger.state.configuration.voters;
  const { genesis, ports } = replica;
  if (only === undefined || genesis === null || !decidesAlone(replica, ledger)) return null;
  return (await seatOf(ports, genesisOf(genesis).seat)) === only.seat ? only : null;
}

/**
 * True if no claim has expired, and the deadlines of all claims are stored. `decideAlone` sees to
 * both.
 */
function isTimed({ ports, tables }: Replica, ledger: Ledger): boolean {
  const nowMs = ports.clock.monotonicMs();
  const kept = tables.get(LEASES) ?? null;
  const leases = Leases.restored(kept, ledger.state, ports.bootId, nowMs);
  return leases.due(nowMs).length === 0 && leases.isStoredIn(kept, ports.bootId);
}

/**
 * Ends expired claims, then decides `requests` and returns their outcomes. Everything is durable by
 * then.
 */
async function decideAlone(
  replica: Replica,
  ledger: Ledger,
  { id }: GroupMember,
  signer: Signer,
  requests: readonly SignedRequest[],
  timeoutMs: number,
): Promise<readonly Settled[]> {
  const { storage, clock, bootId } = replica.ports;
  const kept = replica.tables.get(LEASES) ?? null;
  const leases = Leases.restored(kept, ledger.state, bootId, clock.monotonicMs());
  const over = expiryRequests(replica, ledger, signer, leases.due(clock.monotonicMs()));
  const before = ledger.head().index;
  const all = [...over, ...requests];
  const raft = await WriteAheadLog.left(storage, ledger);
  const term = Math.max(ledger.state.term, raft.term + 1);
  const answers =
    raft.hasEntries || all.some(isConfiguring)
      ? await decideByRaft(replica, ledger, { id, signer }, all, timeoutMs)
      : await decide(ledger, { member: id, signer, term, nowMs: clock.wallMs() }, all);
  for (const { outcome } of ledger.effects(before)) {
    if (outcome.outcome === 'accepted') leases.observe(outcome.effects, clock.monotonicMs());
  }
  if (!leases.isStoredIn(kept, bootId)) replica.tables.put(LEASES, leases.kept(bootId));
  return answers.slice(over.length);
}

/** Also completes what a killed process has left in Raft's log. */
async function decideByRaft(
  { ports }: Replica,
  ledger: Ledger,
  voter: Pick<MemberOptions, 'id' | 'signer'>,
  requests: readonly SignedRequest[],
  timeoutMs: number,
): Promise<readonly Settled[]> {
  const { storage, clock, rng } = ports;
  let failure: unknown = null;
  const member = await RunningMember.start({
    ...{ ...voter, ledger, storage, clock, rng, tickMs: TICK_MS },
    send: () => undefined,
    admits: () => true,
    expire: () => [],
    settled: () => undefined,
    failed: (error) => (failure = error),
  });
  const answers = Promise.all(member.submit(requests, timeoutMs));
  await answers.catch(() => undefined);
  await member.stop();
  if (failure !== null) throw failure as Error;
  return answers;
}

/**
 * Makes the requests that end expired claims, unless they were renewed meanwhile. Leaders of larger
 * groups use it, too. Makes none while this device has no capability, since the group would refuse
 * them. Those claims stay held until this device has a capability again, another leader ends them,
 * or a device with the right releases them.
 */
export function expiryRequests(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  expired: readonly Expired[],
): readonly SignedRequest[] {
  if (!hasRight(replica)) return [];
  const requests: SignedRequest[] = [];
  for (let at = 0; at < expired.length; at += STRONG_ACTIONS_MAX) {
    const actions = expired
      .slice(at, at + STRONG_ACTIONS_MAX)
      .map((claim) => ({ action: 'expire', ...claim }) as const);
    const nonce = newNonce(replica);
    const transactions = actions.map(() => ({ actions: 1, expects: 0 }));
    requests.push(
      signedRequest(replica, ledger, signer, { actions, expects: [], nonce, transactions }),
    );
  }
  return requests;
}
