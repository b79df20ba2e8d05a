/**
 * The sender's end of a mailbox. A deposit is a bundle split into parts. A new one continues the
 * earlier ones only if all of them are still there. Otherwise it replaces them and starts from the
 * reader's last receipt. So anything lost on the way is sent again.
 */
import {
  MAILBOX_BYTES_MAX,
  MAILBOX_ITEM_BYTES_MAX,
  MAILBOX_ITEMS_MAX,
  MAILBOX_KEPT_MS,
} from '../../core/limits.js';
import type { Rng } from '../../core/ports.js';
import { writeBundle } from '../bundle.js';
import { vectorCovers, vectorEntries, mergeVectors, vectorOf } from '../session/have.js';
import type { BundleSource, AdvertisedLogHead } from '../session/store.js';
import type { MailItemInfo } from './boxes.js';
import { relayRefusedError } from './client.js';
import { listItemsAndPruneUseless, type MailboxSession } from './mailClient.js';
import { unsealReceipt, PART_BYTES_MAX, sealDepositPart, type MailboxKeys } from './seal.js';

/**
 * What this device has put into a mailbox. It keeps this record because the items are sealed for
 * the reader, so it can't open them itself.
 */
export interface DepositedItems {
  /** Time at which the first of `items` was stored. */
  readonly atMs: number;
  readonly items: readonly string[];
  /** The reader's vector after it has read these items. */
  readonly have: readonly AdvertisedLogHead[];
  /** Parts that were replaced or belong to an unfinished deposit; they can be removed. */
  readonly spent: readonly string[];
}

export const NOTHING_DEPOSITED: DepositedItems = { atMs: 0, items: [], have: [], spent: [] };

export interface MailSenderState {
  /** The reader's vector according to its last receipt. */
  readonly known: readonly AdvertisedLogHead[];
  readonly left: DepositedItems;
}

export interface DepositSource {
  readonly have: readonly AdvertisedLogHead[];
  /** Returns a bundle of everything beyond `since`, as `bundleForMailbox` does. */
  readonly bundle: (since: readonly AdvertisedLogHead[]) => Promise<Uint8Array | null>;
  readonly keep: (memory: MailSenderState) => Promise<void>;
  readonly nowMs: number;
  readonly rng: Rng;
}

type ListedItem = Pick<MailItemInfo, 'id' | 'bytes'>;

/**
 * Makes sure that the mailbox has everything that the reader lacks. Returns false if it lacks
 * nothing. Throws `unreachable` with the reason `full` if there isn't enough space.
 */
export async function depositMail(
  end: MailboxSession,
  memory: MailSenderState,
  source: DepositSource,
): Promise<boolean> {
  const { have, bundle, nowMs, rng } = source;
  const listed = await listItemsAndPruneUseless(end);
  const { known, left } = await readReceipts(end, listed, memory, source);
  if (vectorCovers(vectorOf(known), vectorOf(have))) return false;
  const canContinue = left.items.length > 0 && vectorCovers(vectorOf(left.have), vectorOf(known));
  if (canContinue && vectorCovers(vectorOf(left.have), vectorOf(have))) {
    await remove(end, among(listed, left.spent));
    return true;
  }
  const fromScratch = { ...NOTHING_DEPOSITED, atMs: nowMs, have: known };
  for (const basis of canContinue ? [left, fromScratch] : [fromScratch]) {
    const bytes = await bundle(basis.have);
    if (bytes === null) continue;
    const parts = sealInParts(bytes, end.mailbox, rng);
    const replaced = among(listed, [...left.items, ...left.spent]).filter(
      ({ id }) => !basis.items.includes(id),
    );
    if (!fit(parts, listed, replaced)) continue;
    const keep = (now: DepositedItems): Promise<void> => source.keep({ known, left: now });
    await put(end, parts, { basis, have, listed, replaced }, keep);
    return true;
  }
  throw relayRefusedError('the mailbox there is full', 'full');
}

/** Reads the receipts that arrived since the last time. */
async function readReceipts(
  { mailbox, seed, open, useless }: MailboxSession,
  listed: readonly ListedItem[],
  memory: MailSenderState,
  { keep, nowMs }: DepositSource,
): Promise<MailSenderState> {
  const own = new Set([...memory.left.items, ...memory.left.spent]);
  const receipts: string[] = [];
  let held: readonly AdvertisedLogHead[] | null = null;
  for (const { id } of listed) {
    if (own.has(id) || useless.has(id)) continue;
    const item = await open.get(id);
    const receipt = item && unsealReceipt(mailbox, seed, item);
    if (receipt === null) {
      useless.set(id, '');
      continue;
    }
    receipts.push(id);
    held = receipt;
  }
  const now = updatedMemory(memory, held, listed, nowMs);
  if (held !== null) await keep(now);
  for (const id of receipts) await open.acknowledge(id);
  return now;
}

/** Updates the sender's state. `held` is the reader's vector from a new receipt, or null without one. */
function updatedMemory(
  { known, left }: MailSenderState,
  held: readonly AdvertisedLogHead[] | null,
  listed: readonly ListedItem[],
  nowMs: number,
): MailSenderState {
  const isThere = left.items.length > 0 && among(listed, left.items).length === left.items.length;
  // All items are replaced before the first one expires, because later ones build on it.
  const isFresh = Math.abs(nowMs - left.atMs) < MAILBOX_KEPT_MS / 2;
  if (held === null && isThere && isFresh) return { known, left };
  const spent = { ...NOTHING_DEPOSITED, spent: [...left.items, ...left.spent] };
  if (held === null) return { known, left: spent };
  // If the reader left all items there, it couldn't use them. It may be another copy of the device,
  // or restored from a backup.
  const all = vectorEntries(mergeVectors(vectorOf(held), vectorOf(known)));
  return { known: isThere ? held : all, left: spent };
}

function sealInParts(bytes: Uint8Array, mailbox: MailboxKeys, rng: Rng): readonly Uint8Array[] {
  const count = Math.ceil(bytes.byteLength / PART_BYTES_MAX);
  const deposit = rng.bytes(16);
  return Array.from({ length: count }, (_, index) => {
    const part = bytes.subarray(index * PART_BYTES_MAX, (index + 1) * PART_BYTES_MAX);
    return sealDepositPart(mailbox, { deposit, index, count, bytes: part }, rng);
  });
}

/** Returns true if the parts fit, with space for the reader's receipt. */
function fit(
  parts: readonly Uint8Array[],
  listed: readonly ListedItem[],
  replaced: readonly ListedItem[],
): boolean {
  const sum = (sizes: readonly number[]): number => sizes.reduce((all, size) => all + size, 0);
  const held = sum(listed.map(({ bytes }) => bytes)) - sum(replaced.map(({ bytes }) => bytes));
  const bytes = held + sum(parts.map(({ byteLength }) => byteLength));
  const items = listed.length - replaced.length + parts.length;
  return bytes + MAILBOX_ITEM_BYTES_MAX <= MAILBOX_BYTES_MAX && items < MAILBOX_ITEMS_MAX;
}

interface DepositPlan {
  /** The items that stay and that the new ones continue. */
  readonly basis: DepositedItems;
  readonly have: readonly AdvertisedLogHead[];
  readonly listed: readonly ListedItem[];
  readonly replaced: readonly ListedItem[];
}

/**
 * Stores the new parts, then removes the replaced ones. If there isn't enough space for both, it
 * removes first.
 */
async function put(
  end: MailboxSession,
  parts: readonly Uint8Array[],
  { basis, have, listed, replaced }: DepositPlan,
  keep: (left: DepositedItems) => Promise<void>,
): Promise<void> {
  if (!fit(parts, listed, [])) await remove(end, replaced);
  const old = replaced.map(({ id }) => id);
  const items: string[] = [];
  for (const part of parts) {
    items.push(await end.open.put(part));
    // Saves the ids after each part, so that the next run can remove an interrupted deposit.
    await keep({ ...basis, spent: [...old, ...items] });
  }
  await keep({ ...basis, have, items: [...basis.items, ...items], spent: old });
  await remove(end, replaced);
}

/** Deletes items from the mailbox. An item that is gone already is no error. */
async function remove({ open }: MailboxSession, items: readonly ListedItem[]): Promise<void> {
  for (const { id } of items) await open.acknowledge(id);
}

function among(listed: readonly ListedItem[], ids: readonly string[]): readonly ListedItem[] {
  return listed.filter(({ id }) => ids.includes(id));
}

/** Returns a bundle of everything beyond `since`; null if it exceeds the size of a mailbox. */
export async function bundleForMailbox(
  source: BundleSource,
  since: readonly AdvertisedLogHead[],
): Promise<Uint8Array | null> {
  const pieces: Uint8Array[] = [];
  let size = 0;
  for await (const piece of writeBundle(source, since)) {
    size += piece.byteLength;
    if (size > MAILBOX_BYTES_MAX) return null;
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
