/** The joiner's search: all ways side by side, and one try with each device that answers. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { onAbort, whenAborted } from '../../core/listeners.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { say } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import { createFileIfAbsent } from '../../node/disk/durable.js';
import { readText } from '../../node/disk/readFile.js';
import { deviceHomeFolder } from '../../node/home.js';
import { PairingChannel } from '../../sync/pairing/channel.js';
import { tryWords, PAIRING_TRIES_MAX } from '../../sync/pairing/handshake.js';
import { meetingPlaceOf, type PairingWords } from '../../sync/pairing/words.js';
import { NO_INTERNET_HINT } from '../remotes/connect/discovery.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { interruptedError } from '../workspace/failure.js';
import { triesLeftText } from './invite.js';
import { wayFailureText, type MeetingSearch, type MeetingWay } from './meetingWays.js';

/** After wrong words, the search goes on for this long: a stranger may have answered first. */
const OTHER_INVITER_MS = 2_000;

/** The head start of direct ways, since the whole workspace travels by the way that wins. */
const RELAY_DELAY_MS = 1_500;

/** A connection to a device that has proven the words. */
export interface InviterConnection {
  readonly channel: PairingChannel;
  readonly key: Uint8Array;
  readonly way: MeetingWay;
}

/** Runs `use` with the inviter. Throws `denied` for wrong words, and `unreachable`. */
export async function withInviter<Result>(
  context: Context,
  words: PairingWords,
  ways: readonly MeetingWay[],
  use: (inviter: InviterConnection) => Promise<Result>,
): Promise<Result> {
  const search = new InviterSearch(context, words, use);
  const { signal } = context.interruption;
  const stop = (): void => {
    search.stop();
    void search.inviter?.close();
  };
  const stopWatching = whenAborted(signal, stop);
  const failures = await search.runAll(ways).finally(stopWatching).finally(stop);
  if (search.result !== null) return search.result;
  if (signal.aborted) throw interruptedError();
  throw search.refusal ?? notFoundError(failures, ways);
}

class InviterSearch<Result> {
  result: Promise<Result> | null = null;
  refusal: WnError | null = null;
  inviter: PairingChannel | null = null;
  private readonly place: string;
  private readonly searching = new AbortController();
  private readonly channels = new Set<PairingChannel>();
  /** One-time keys of inviters. Several ways lead to the same one, and must cost it one try. */
  private readonly tried = new Set<string>();
  private cancelTimer: (() => void) | null = null;

  constructor(
    private readonly context: Context,
    private readonly words: PairingWords,
    private readonly use: (inviter: InviterConnection) => Promise<Result>,
  ) {
    this.place = meetingPlaceOf(words);
  }

  /** Returns the reasons of the ways that led to nobody. */
  async runAll(ways: readonly MeetingWay[]): Promise<readonly string[]> {
    const directOver = new AbortController();
    const direct = Promise.all(
      ways.filter(({ relay }) => relay === null).map((way) => this.run(way)),
    ).finally(() => directOver.abort());
    const headStart = sleep(this.context.clock, RELAY_DELAY_MS, directOver.signal);
    const relayed = Promise.all(
      ways.filter(({ relay }) => relay !== null).map((way) => headStart.then(() => this.run(way))),
    );
    return (await Promise.all([direct, relayed])).flat(2);
  }

  private async run(way: MeetingWay): Promise<readonly string[]> {
    const { place, searching } = this;
    try {
      await way.search({ place, signal: searching.signal, visit: (dial) => this.visit(way, dial) });
      return [];
    } catch (error) {
      const why = wayFailureText(way, rethrowIfBug(error));
      logDebug(this.context, 'connection', () => why);
      return [why];
    }
  }

  /** Ends the search, and all connections except the one to the inviter. */
  stop(): void {
    this.searching.abort();
    this.cancelTimer?.();
    for (const channel of this.channels) if (channel !== this.inviter) void channel.close();
  }

  private async visit(way: MeetingWay, dial: Parameters<MeetingSearch['visit']>[0]): Promise<void> {
    const { clock, rng } = this.context;
    const { signal } = this.searching;
    if (signal.aborted) return;
    // A signal of its own, because a connection ends with the signal that it was dialled with.
    const dialling = new AbortController();
    const stopWatching = onAbort(signal, () => dialling.abort());
    const seed = rng.bytes(32);
    const secure = await dial(seed, dialling.signal).finally(stopWatching);
    const channel = new PairingChannel(secure, clock);
    this.channels.add(channel);
    try {
      if (signal.aborted || this.tried.has(channel.peerKey)) return;
      this.tried.add(channel.peerKey);
      const key = await this.tryAt(channel, signerFromSeed(seed).publicKey);
      if (key === null || signal.aborted) return;
      this.inviter = channel;
      this.stop();
      this.result = this.use({ channel, key, way });
      await this.result.catch(() => undefined);
    } finally {
      this.channels.delete(channel);
      await channel.close();
    }
  }

  private async tryAt(channel: PairingChannel, ownKey: string): Promise<Uint8Array | null> {
    const { context, words } = this;
    let leftHere = 0;
    const count = async (): Promise<void> => {
      leftHere = await countJoinerTry(context, this.place).catch((error: unknown) => {
        this.refusal = rethrowIfBug(error);
        this.stop();
        throw error;
      });
    };
    const { key, triesLeft } = await tryWords(channel, { words, ownKey, rng: context.rng }, count);
    if (key !== null) return key;
    this.refusal = wrongWordsError(Math.min(triesLeft, leftHere));
    this.cancelTimer ??= context.clock.after(OTHER_INVITER_MS, () => this.stop());
    return null;
  }
}

function wrongWordsError(triesLeft: number): WnError {
  const next =
    triesLeft === 0
      ? say`no try is left; for new words, run ${elsewhere(wn('pair'))} again on the other device`
      : `check the last two words; ${triesLeftText(triesLeft)}`;
  return new WnError('denied', 'the other device has different words', {
    safe: 'nothing was changed',
    hint: next,
    details: { triesLeft },
  });
}

function notFoundError(failures: readonly string[], ways: readonly MeetingWay[]): WnError {
  const why = failures.length === 0 ? '' : ` (${failures.join('; ')})`;
  const further = ways.every(({ name }) => name === 'lan') ? say`; ${NO_INTERNET_HINT}` : '';
  return new WnError('unreachable', `found no device that waits with these words${why}`, {
    safe: 'nothing was changed',
    hint: say`check the first two words, and that ${commandName('pair')} still runs on the other device${further}`,
  });
}

const TRY_KEPT_MS = 86_400_000;

/**
 * Counts this device's tries at each meeting place, across commands. A false inviter can test one
 * guess at each try, so a script that repeats `wn join` would otherwise give the words away.
 * Records a try, and returns the number of those left. Throws `denied` if none is left. Each try is
 * a file with its time, so that commands at the same time count correctly without a lock.
 */
async function countJoinerTry({ env, clock }: Context, place: string): Promise<number> {
  const folder = join(deviceHomeFolder(env), 'pairing');
  const nowMs = clock.wallMs();
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(folder)) {
    const file = join(folder, name);
    if (parseInt(readText(file) ?? '') < nowMs - TRY_KEPT_MS) rmSync(file, { force: true });
  }
  for (let count = 1; count <= PAIRING_TRIES_MAX; count++) {
    const isFree = await createFileIfAbsent(join(folder, `${place}-${count}`), utf8(`${nowMs}\n`));
    if (isFree) return PAIRING_TRIES_MAX - count;
  }
  throw new WnError('denied', 'this device has used its three tries for these words', {
    safe: 'nothing was changed',
    hint: say`for new words, run ${elsewhere(wn('pair'))} again on the other device`,
  });
}
