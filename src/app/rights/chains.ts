/** Shows capabilities with the chains that they depend on. */
import type { SignedCap } from '../../caps/cap.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { isIdPrefix, requireUnambiguousMatch } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { sortedPage, type Page, type PageOptions, type SortKey } from '../results/paging.js';
import {
  rightResult,
  whyNotInForce,
  widestCapOf,
  type RightResult,
} from '../results/capabilities.js';
import { matchesDevice } from '../results/deviceSearch.js';
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';
import { CapHolderLookup, type CapHolder } from './holders.js';

export interface CapResult extends CapHolder, RightResult {
  readonly cap: string;
  /**
   * The device that granted it. If it came by a ticket, the ticket's maker. Null for the
   * workspace's first capability.
   */
  readonly by: string | null;
  readonly byName: string | null;
}

export interface CapWithChain extends CapResult {
  /**
   * From the workspace's first capability down to this one. Starts later if the chain is broken.
   */
  readonly chain: readonly CapResult[];
}

export function capResult(
  replica: Replica,
  holders: CapHolderLookup,
  signed: SignedCap,
): CapResult {
  const giver = holders.giverOf(signed);
  const by = giver === null ? null : holders.show(giver);
  return {
    cap: showId(signed.id),
    ...holders.show(signed.cap.aud),
    ...rightResult(replica, signed),
    by: by?.device ?? null,
    byName: by?.deviceName ?? null,
  };
}

/** Valid capabilities first, then by holder. */
export function listCaps(replica: Replica, options: PageOptions, text = ''): Page<CapResult> {
  const holders = new CapHolderLookup(replica);
  const shown = allCaps(replica)
    .map((signed) => capResult(replica, holders, signed))
    .filter(({ device, deviceName }) => matchesDevice(text, { device, names: [deviceName] }));
  return sortedPage(shown, keyOf, options);
}

function keyOf({ valid, deviceName, device, cap }: CapResult): SortKey {
  return [valid ? '0' : '1', deviceName ?? `\u{10ffff}${device}`, cap];
}

/**
 * Known capabilities, including those of members and of this device that no commit carries yet. Excludes
 * capabilities in a format that only a newer wn can read.
 */
export function allCaps({ authority, author, index }: Replica): readonly SignedCap[] {
  const stored = index.caps().map((cap) => authority.signedCap(cap));
  const { roster } = authority;
  const enrolled = [...roster.members()]
    .flatMap((member) => roster.keysOf(member))
    .flatMap(({ caps: ids }) => ids.map((id) => authority.signedCap(id)));
  const caps = [...authority.roots, ...stored, ...enrolled, ...(author.given?.caps ?? [])];
  return [...new Map(caps.flatMap((cap) => (cap === null ? [] : [[cap.id, cap]]))).values()];
}

export function capsInForce(replica: Replica): readonly SignedCap[] {
  return allCaps(replica).filter((signed) => whyNotInForce(replica, signed) === null);
}

export function holdersOf(caps: readonly SignedCap[]): ReadonlySet<DeviceId> {
  return new Set(caps.map(({ cap }) => cap.aud));
}

/** True for the right `admin` in the whole workspace. */
export function isAdministrator({ cap }: SignedCap): boolean {
  return hasRights(cap.act, RIGHT_BITS.admin) && cap.scope.length === 1;
}

/**
 * Finds a capability by the beginning of its id. If `word` is null, uses this device's widest
 * capability. Throws `not_found` or `invalid`.
 */
export function explainCap(replica: Replica, word: string | null): CapWithChain {
  const signed = word === null ? widestCapOf(replica, replica.device) : capByPrefix(replica, word);
  if (signed === null) {
    throw new WnError('not_found', 'this copy knows of no right that this device ever had', {
      safe: 'nothing was changed',
      hint: say`get newer commits with ${wn('pull')}, or see who has one: ${wn('cap list')}`,
    });
  }
  const holders = new CapHolderLookup(replica);
  const chain = linksOf(replica, signed).map((link) => capResult(replica, holders, link));
  return { ...capResult(replica, holders, signed), chain };
}

export function capByPrefix(replica: Replica, word: string): SignedCap {
  const found = allCaps(replica)
    .map((signed) => ({ signed, id: showId(signed.id) }))
    .filter(({ id }) => isIdPrefix(word) && id.startsWith(word));
  const one = requireUnambiguousMatch(word, 'capabilities', found);
  if (one !== undefined) return one.signed;
  throw new WnError('not_found', `no capability here has an id that begins with ${word}`, {
    safe: 'nothing was changed',
    hint: say`their ids: ${wn('cap list')}`,
  });
}

function linksOf(replica: Replica, leaf: SignedCap): readonly SignedCap[] {
  const caps = new Map(allCaps(replica).map((cap) => [cap.id, cap]));
  const links: SignedCap[] = [];
  let at: SignedCap | undefined = leaf;
  while (at !== undefined && links.length <= CAP_DEPTH_MAX) {
    links.unshift(at);
    at = caps.get(at.cap.prf ?? '');
  }
  return links;
}
