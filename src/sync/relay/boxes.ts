/**
 * A relay's mailboxes: encrypted items in one folder per mailbox, limited in size and time.
 * Acknowledged items are on disk. `hub.ts` checks access. The relay can't read the items.
 */
import { toHex } from '../../core/bytes.js';
import {
  MAILBOX_BYTES_MAX,
  MAILBOX_ITEMS_MAX,
  MAILBOX_KEPT_MS,
  MAILBOXES_BYTES_MAX,
} from '../../core/limits.js';
import type { Rng, Storage } from '../../core/ports.js';
import { ITEM_ID_BYTES } from './wire.js';

export interface MailItemInfo {
  /** Hex, 16 bytes. */
  readonly id: string;
  readonly bytes: number;
  /** Time of arrival by the relay's clock. */
  readonly atMs: number;
}

export type MailRequest =
  | { readonly type: 'put'; readonly bytes: Uint8Array }
  | { readonly type: 'list' }
  | { readonly type: 'get'; readonly item: string }
  | { readonly type: 'ack'; readonly item: string };

export type MailAnswer =
  | { readonly type: 'stored'; readonly item: string }
  | { readonly type: 'full' }
  | { readonly type: 'items'; readonly items: readonly MailItemInfo[] }
  | { readonly type: 'item'; readonly bytes: Uint8Array | null }
  | { readonly type: 'done' }
  /** The relay's disk failed, and nothing was acknowledged. */
  | { readonly type: 'failed' };

export class MailboxStore {
  /** The items of each mailbox that has any, oldest first. */
  private readonly boxes = new Map<string, readonly MailItemInfo[]>();
  private total = 0;

  constructor(
    private readonly storage: Pick<Storage, 'create' | 'read' | 'remove' | 'list' | 'size'>,
    private readonly rng: Rng,
    private readonly roomBytes = MAILBOXES_BYTES_MAX,
  ) {}

  /** Loads the index of existing items. Other files are ignored. */
  async open(): Promise<void> {
    for (const path of await this.storage.list('')) {
      const [, box, at, id] = /^([0-9a-f]{64})\/(\d{15})-([0-9a-f]{32})$/.exec(path) ?? [];
      if (box === undefined || at === undefined || id === undefined) continue;
      const bytes = (await this.storage.size(path)) ?? 0;
      this.enter(box, { id, bytes, atMs: Number(at) });
    }
  }

  /** `box` is hex, 32 bytes. Throws for disk errors. */
  async answer(box: string, request: MailRequest, nowMs: number): Promise<MailAnswer> {
    await this.expire(box, nowMs);
    switch (request.type) {
      case 'put':
        return this.put(box, request.bytes, nowMs);
      case 'list':
        return { type: 'items', items: this.itemsOf(box) };
      case 'get': {
        const info = this.find(box, request.item);
        return { type: 'item', bytes: info ? await this.storage.read(pathOf(box, info)) : null };
      }
      case 'ack': {
        const info = this.find(box, request.item);
        if (info !== undefined) await this.remove(box, info);
        return { type: 'done' };
      }
    }
  }

  /** Removes expired items from all mailboxes. */
  async sweep(nowMs: number): Promise<void> {
    for (const box of [...this.boxes.keys()]) await this.expire(box, nowMs);
  }

  private async put(box: string, bytes: Uint8Array, nowMs: number): Promise<MailAnswer> {
    const items = this.itemsOf(box);
    const size = bytes.byteLength;
    const full =
      items.length >= MAILBOX_ITEMS_MAX ||
      items.reduce((sum, item) => sum + item.bytes, size) > MAILBOX_BYTES_MAX ||
      this.total + size > this.roomBytes;
    if (full) return { type: 'full' };
    const info = { id: toHex(this.rng.bytes(ITEM_ID_BYTES)), bytes: size, atMs: nowMs };
    // Adds the item to the index before writing it, so that a parallel request sees the reduced
    // space.
    this.enter(box, info);
    try {
      await this.storage.create(pathOf(box, info), bytes);
    } catch (error) {
      this.strike(box, info);
      throw error;
    }
    return { type: 'stored', item: info.id };
  }

  private itemsOf(box: string): readonly MailItemInfo[] {
    return this.boxes.get(box) ?? [];
  }

  private find(box: string, id: string): MailItemInfo | undefined {
    return this.itemsOf(box).find((item) => item.id === id);
  }

  private async expire(box: string, nowMs: number): Promise<void> {
    for (const info of this.itemsOf(box))
      if (info.atMs + MAILBOX_KEPT_MS <= nowMs) await this.remove(box, info);
  }

  private async remove(box: string, info: MailItemInfo): Promise<void> {
    await this.storage.remove(pathOf(box, info));
    this.strike(box, info);
  }

  private enter(box: string, info: MailItemInfo): void {
    this.boxes.set(box, [...this.itemsOf(box), info]);
    this.total += info.bytes;
  }

  private strike(box: string, info: MailItemInfo): void {
    const held = this.itemsOf(box);
    if (!held.includes(info)) return;
    this.total -= info.bytes;
    if (held.length === 1) this.boxes.delete(box);
    else this.boxes.set(box, held.toSpliced(held.indexOf(info), 1));
  }
}

/** Returns an item's path. The time is zero-padded, so that file names sort by arrival. */
function pathOf(box: string, { id, atMs }: MailItemInfo): string {
  return `${box}/${String(atMs).padStart(15, '0')}-${id}`;
}
