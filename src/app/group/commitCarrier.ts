/**
 * Moves the commits that requests rest on, by ordinary sync sessions. So it works with every kind
 * of remote, and with earlier versions of wn. `voterCommits.ts` does the same among voters.
 */
import type { Basis } from '../../consensus/strong/basis.js';
import { WnError } from '../../core/errors.js';
import type { UserText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { includesAll } from '../../repo/history/api.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { SlotOptions, SlotOutcome } from '../../sync/storage/slots.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import {
  ExchangeContext,
  type ExchangeSettings,
  type SlotExchange,
  type Urgency,
} from '../remotes/exchangeContext.js';
import { exchangeWithOne, type JudgedExchange } from '../remotes/exchangeOne.js';
import { loadRemoteState } from '../remotes/remotes.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { isFolderVisited, voterRemotes } from './contacts.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { gapsIn } from '../remotes/exchangeVerdict.js';

export interface CarrierOptions {
  /** Set if other tasks of this process share the replica. Sessions take their turns there. */
  readonly shared?: SharedReplica;
  /** Runs after commits have arrived in a shared replica, whose owner updates the files. */
  readonly onFetched?: () => Promise<void>;
  /** Sends commits over a session that is open already. False if they still have to be pushed. */
  readonly sendByOpenSession?: (remote: Remote, commits: Basis) => Promise<boolean>;
}

export class CommitCarrier {
  /** Set if the last push has left files that its remote has no room for. Says how to go on. */
  noRoomText: UserText | null = null;

  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    readonly shared: SharedReplica,
    private readonly options: CarrierOptions,
    /** Data folders that the call has passed through. They wait for this copy, and aren't asked. */
    private readonly visited: readonly string[],
  ) {}

  /** Sees that `remote` has the commits, with a new session only if needed. Throws as `send` does. */
  async deliver(
    remote: Remote,
    commits: Basis,
    idleMs: number,
    ending?: AbortSignal,
    beforePush?: () => void,
  ): Promise<void> {
    const known = await loadRemoteState(this.copy.repository.replica.ports.storage, remote.name);
    if (includesAll(frontierOfLogHeads(known?.have ?? []), commits)) return;
    await this.copy.flushBatch();
    if (await this.options.sendByOpenSession?.(remote, commits)) return;
    if (beforePush) await this.shared.read(beforePush);
    await this.send(remote, idleMs, ending);
  }

  /** Sends all commits that `remote` lacks. Throws `unreachable` or `denied`. */
  async send(remote: Remote, idleMs: number, ending?: AbortSignal): Promise<void> {
    const { shortfall: error } = await this.exchange(remote, 'push', idleMs, ending);
    if (error === null) return;
    if (error.code === 'denied' || error.code === 'interrupted') throw error;
    const why = `the commits that go with the request weren’t sent: ${error.message}`;
    throw new WnError('unreachable', why, { cause: error });
  }

  /**
   * Pulls until `isDone`: from `first`, then from all voters and remotes at once. Returns a line
   * for each of those that failed. Throws `unreachable` if the connection to `first` broke and no
   * other source made up for it.
   */
  async fetch(
    first: Remote | null,
    isDone: () => boolean,
    idleMs: number,
    urgency?: Urgency,
  ): Promise<string[]> {
    const ending = new AbortController();
    const pull = async (remote: Remote, more = {}): Promise<WnError | null> => {
      const { shortfall: error } = await this.exchange(remote, 'pull', idleMs, ending.signal, more);
      if (await this.shared.read(isDone)) ending.abort();
      return error;
    };
    const firstError = first === null ? null : await pull(first, { urgency });
    if (ending.signal.aborted) return [];
    const failures = await Promise.all(
      (await this.sources()).map(async (remote) => {
        const error = await pull(remote);
        return error === null ? [] : [`${remote.name}: ${error.message}`];
      }),
    );
    if (await this.shared.read(isDone)) return [];
    if (firstError?.code === 'unreachable') throw firstError;
    return failures.flat();
  }

  /**
   * Pulls from a storage, and appends the slot that `next` makes. Each request has `requestMs` for
   * its answer. Returns null unless that storage decides.
   */
  async exchangeSlots(
    remote: Remote,
    next: SlotOptions['next'],
    requestMs: number,
    urgency?: Urgency,
  ): Promise<SlotOutcome | null> {
    const { copy, shared } = this;
    const { strong } = copy.repository.replica;
    const indexBefore = strong.index;
    const slots: SlotExchange = { next, requestMs, outcome: null };
    const { shortfall: error } = await this.exchange(remote, 'pull', requestMs, undefined, {
      slots,
      urgency,
    });
    if (strong.index !== indexBefore) shared.announce();
    await copy.showFetched();
    if (error !== null) throw error;
    return slots.outcome;
  }

  /** Whoever decides, then the other remotes. */
  async sources(): Promise<readonly Remote[]> {
    const { repository } = this.copy;
    const storage = decidingRemoteOf(repository);
    const voters = storage
      ? [storage]
      : voterRemotes(repository, (await this.copy.open()).state.configuration);
    const others = repository.replica.config.remotes.filter((remote) => {
      if (meansAllLanMembers(remote.url) || voters.includes(remote)) return false;
      const folder = endpointOrNull(remote, repository.location.root)?.folder ?? null;
      return folder === null || !isFolderVisited(this.visited, folder);
    });
    return [...voters, ...others];
  }

  /**
   * Runs one session, for as long as data flows: a large file may need much longer than a request.
   * Ends after `idleMs` of silence. An answer is enough, because the group itself refuses a request
   * whose commits it lacks.
   */
  async exchange(
    remote: Remote,
    mode: 'push' | 'pull' | 'sync',
    idleMs: number,
    ending?: AbortSignal,
    more: Pick<ExchangeSettings, 'slots' | 'urgency' | 'withoutStrongLog'> = {},
  ): Promise<JudgedExchange> {
    const { context, copy, shared } = this;
    await copy.flushBatch();
    const { signal } = context.interruption;
    // Only a new interruption ends it. A program that was told to stop must still hand in its work.
    const ends = AbortSignal.any([
      ...(signal.aborted ? [] : [signal]),
      ...(ending ? [ending] : []),
    ]);
    const unattended = { ...withInterruptSignal(context, ends), interactive: false };
    const settings = { shared, connectMs: idleMs, idleMs, backOffAfterRefusedLogin: true };
    const exchange = new ExchangeContext(unattended, copy.repository, { ...settings, ...more });
    const outcome = await exchangeWithOne(exchange, remote, mode, 'bestEffort');
    if (mode !== 'pull')
      this.noRoomText = gapsIn(outcome.state).find(({ kind }) => kind === 'room')?.message ?? null;
    if (outcome.received > 0) {
      shared.announce();
      await this.options.onFetched?.();
    }
    return outcome;
  }
}
