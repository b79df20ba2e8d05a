/**
 * Lets a second `wn board` print an address of the board that runs already. A browser keeps unsent
 * changes by address, so a board on another port would lack them. The two processes share no
 * connection, because another user's program may listen on the port.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { utf8 } from '../core/bytes.js';
import { decodeCheckedJson, encodeCheckedJson } from '../core/encoding/checkedJson.js';
import { BOARD_SIGN_IN_LINK_MS } from '../core/limits.js';
import type { Clock, Storage } from '../core/ports.js';

/** The board that holds the lock has written the record. */
const LOCK_PATH = 'board.lock';
const RECORD_PATH = 'board';

interface BoardRecord {
  readonly origin: string;
  /** Differs with each start, so that a used key doesn't work again after a restart. */
  readonly run: string;
}

export class BoardLocator implements Disposable {
  private readonly run = randomBytes(16).toString('base64url');
  private release: (() => void) | null = null;

  constructor(
    private readonly storage: Storage,
    private readonly clock: Clock,
    /** The device's secret. */
    private readonly seed: Uint8Array,
  ) {}

  /** The origin of another board, with a key that signs in one browser. Null if none runs. */
  async findOther(): Promise<{ readonly origin: string; readonly key: string } | null> {
    this.release = await this.storage.lock(LOCK_PATH);
    if (this.release !== null) await this.storage.remove(RECORD_PATH);
    const other = decodeCheckedJson(this.storage.readSync(RECORD_PATH)) as BoardRecord | null;
    if (other === null) return null;
    const terms = `${this.clock.wallMs() + BOARD_SIGN_IN_LINK_MS}.${randomBytes(8).toString('hex')}`;
    return { origin: other.origin, key: this.signed(other.run, terms) };
  }

  /** Lets later commands find this board, if it is the first one. */
  async announce(origin: string): Promise<void> {
    if (this.release === null) return;
    const record: BoardRecord = { origin, run: this.run };
    await this.storage.replace(RECORD_PATH, encodeCheckedJson(record));
  }

  /** True for a key that `findOther` has made for this board, and that isn't too old. */
  accepts(key: string): boolean {
    const [endMs, nonce] = key.split('.');
    const [given, right] = [utf8(key), utf8(this.signed(this.run, `${endMs}.${nonce}`))];
    const isSigned = given.length === right.length && timingSafeEqual(given, right);
    return isSigned && this.clock.wallMs() <= Number(endMs);
  }

  [Symbol.dispose](): void {
    this.release?.();
  }

  private signed(run: string, terms: string): string {
    const mac = createHmac('sha256', this.seed).update(`wn/board-key/1 ${run} ${terms}`);
    return `${terms}.${mac.digest('base64url')}`;
  }
}
