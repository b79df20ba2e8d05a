/**
 * Finds the nearest anchor, and remembers it, so that the others get no call while it answers.
 *
 * The anchors race for the first login, and the last winner gets a head start: `HEAD_START_MS`, plus
 * its own login time. A far anchor that has won by chance would keep winning so. Therefore the login
 * time counts only for an hour, and only while it stays the same.
 */
import {
  closeConnection,
  firstConnection,
  type FirstConnection,
} from '../../core/firstConnection.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Connection } from '../../node/net/connection.js';
import type { Config, Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import { linkPoolOf } from './connect/linkPool.js';
import { deviceAt } from './learnedRemotes.js';

const NEAREST_PATH = 'remotes/nearest';
const HEAD_START_MS = 200;
/** Logins differ by this much by chance. */
const NOISE_MS = 100;
/** A login that was slow once must not keep a silent anchor's head start long. */
const LOGIN_MS_MAX = 600;
const COMPARE_AGAIN_MS = 3_600_000;
/** Keeps the order of the others if they are equally near. */
const STAGGER_MS = 20;

interface NearestAnchor {
  readonly url: string;
  /** Adds to its head start. 0 if the next race has to measure it. */
  readonly loginMs: number;
  /** The time of that race, by the wall clock. */
  readonly comparedMs: number;
}

export interface AnchorRemote {
  readonly remote: Remote;
  readonly device: DeviceId;
}

/** Those of `remotes` that lead to a member of the consensus group. */
export function anchorsAmong(
  { knownAnchors = [] }: Pick<Config, 'knownAnchors'>,
  remotes: readonly Remote[],
): readonly AnchorRemote[] {
  if (knownAnchors.length < 2) return [];
  const devices = knownAnchors.map(deviceAt);
  return remotes.flatMap((remote) => {
    const device = deviceAt(remote.url);
    return device !== null && devices.includes(device) ? { remote, device } : [];
  });
}

/** The address of the anchor that answered first last time. */
export async function nearestAnchorUrl(replica: Replica): Promise<string | undefined> {
  return (await readJsonCache<NearestAnchor>(replica.ports.storage, NEAREST_PATH))?.url;
}

/** Returns the first connection to one of the anchors, or the errors of all. */
export async function dialNearest(
  { clock, interruption }: Context,
  replica: Replica,
  anchors: readonly Remote[],
  dial: (remote: Remote, signal: AbortSignal) => Promise<Connection>,
): Promise<FirstConnection<Connection, { readonly remote: Remote }>> {
  const { storage } = replica.ports;
  const pool = linkPoolOf(replica);
  const last = await readJsonCache<NearestAnchor>(storage, NEAREST_PATH);
  const linked = new Set(anchors.filter(({ url }) => pool.isLinked(url)));
  const rankOf = (remote: Remote): number =>
    pool.isSilent(remote.url) ? 3 : remote.url === last?.url ? 0 : linked.has(remote) ? 1 : 2;
  const sorted = anchors.toSorted((a, b) => rankOf(a) - rankOf(b));
  const isRecent = last !== null && Math.abs(clock.wallMs() - last.comparedMs) < COMPARE_AGAIN_MS;
  const favourite = isRecent && last.url === sorted[0]?.url ? last : null;
  const headStartMs = HEAD_START_MS + (favourite?.loginMs ?? 0);
  const startedMs = new Map<Remote, number>();
  const attempts = sorted.map((remote, at) => ({
    remote,
    delayMs: at === 0 ? 0 : headStartMs + (at - 1) * STAGGER_MS,
    dial(signal: AbortSignal): Promise<Connection> {
      startedMs.set(remote, clock.monotonicMs());
      return dial(remote, signal);
    },
  }));
  const first = await firstConnection(clock, attempts, closeConnection, interruption.signal);
  // An open link says nothing about the distance.
  if (!('connection' in first) || linked.has(first.attempt.remote)) return first;
  const { remote } = first.attempt;
  const loginMs = Math.min(LOGIN_MS_MAX, Math.round(clock.monotonicMs() - startedMs.get(remote)!));
  const winner = { url: remote.url, loginMs, comparedMs: clock.wallMs() };
  const next = toRemember(winner, favourite);
  if (next !== favourite) await writeJsonCache(storage, NEAREST_PATH, next).catch(rethrowIfBug);
  return first;
}

function toRemember(winner: NearestAnchor, favourite: NearestAnchor | null): NearestAnchor {
  if (winner.url !== favourite?.url) return winner;
  if (Math.abs(winner.loginMs - favourite.loginMs) <= NOISE_MS) return favourite;
  // The device may have moved, and a win with a long head start doesn't show who is nearest now.
  return favourite.loginMs > NOISE_MS ? { ...winner, loginMs: 0 } : winner;
}
