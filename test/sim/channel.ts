/**
 * A simulated line with two channel ends. Frames travel in pieces with random delays. The line can
 * be cut anywhere, even within a frame. Encryption and proof of identity aren't simulated.
 */
import { WnError } from '../../src/core/errors.js';
import type { Clock, SecureChannel } from '../../src/core/ports.js';
import type { Seeded } from './random.js';

export interface SimLineOptions {
  readonly clock: Clock;
  readonly random: Seeded;
  /** Longest delay of a piece. */
  readonly latencyMs?: number;
  /** Added to the delay of each piece. */
  readonly distanceMs?: number;
  /** Largest number of pieces per frame. */
  readonly piecesMax?: number;
  /** Probability at each piece that the line breaks. */
  readonly cutChance?: number;
  /** Number of bytes in flight in one direction before `send` waits. */
  readonly windowBytes?: number;
  /** The device at each end (hex public key), as reported to the other end. */
  readonly devices?: readonly [a: string | null, b: string | null];
}

export class SimLine {
  readonly a: SecureChannel;
  readonly b: SecureChannel;
  readonly #toA: Direction;
  readonly #toB: Direction;
  /** Pieces that arrived while the line was stalled; null if it isn't. */
  #held: (() => void)[] | null = null;

  constructor(options: SimLineOptions) {
    const [deviceA, deviceB] = options.devices ?? [null, null];
    this.#toA = new Direction(this, options);
    this.#toB = new Direction(this, options);
    this.a = new End(deviceB, this.#toA, this.#toB);
    this.b = new End(deviceA, this.#toB, this.#toA);
  }

  /** Holds back everything until `resume`; nothing is lost. */
  stall(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const piece of held) piece();
  }

  /** Delivers a piece, now or when the line resumes. */
  land(piece: () => void): void {
    if (this.#held === null) piece();
    else this.#held.push(piece);
  }

  /** Breaks the line. Pieces in flight are lost, and both ends get `unreachable`. */
  cut(): void {
    this.#toA.breakOff();
    this.#toB.breakOff();
  }
}

/** One direction of the line. Pieces arrive in order and are joined into frames. */
class Direction {
  readonly #line: SimLine;
  readonly #options: SimLineOptions;
  readonly #windowBytes: number;
  readonly #arrived: Uint8Array[] = [];
  /** Callers that wait for a frame, for space, or for the end. */
  #waiting: (() => void)[] = [];
  /** Pieces in flight, in order. */
  readonly #onTheWay: (() => void)[] = [];
  #onTheWayBytes = 0;
  #lastDueMs = 0;
  #state: 'open' | 'closing' | 'closed' | 'broken' = 'open';

  constructor(line: SimLine, options: SimLineOptions) {
    this.#line = line;
    this.#options = options;
    this.#windowBytes = options.windowBytes ?? 64 * 1024;
  }

  async send(frame: Uint8Array): Promise<void> {
    if (this.#state !== 'open') throw unreachable();
    this.#onTheWayBytes += frame.byteLength;
    const copy = frame.slice();
    const pieces = this.#options.random.int(1, this.#options.piecesMax ?? 4);
    for (let piece = 1; piece <= pieces; piece++) {
      this.#travel(() => {
        if (piece === pieces) this.#arrive(copy);
      });
    }
    while (this.#onTheWayBytes >= this.#windowBytes && this.#isOpen()) await this.#change();
    if (this.#isBroken()) throw unreachable();
  }

  async *frames(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const frame = this.#arrived.shift();
      if (frame !== undefined) {
        this.#onTheWayBytes -= frame.byteLength;
        this.#wake();
        yield frame;
      } else if (this.#state === 'broken') {
        throw unreachable();
      } else if (this.#state === 'closed') {
        return;
      } else {
        await this.#change();
      }
    }
  }

  /** Accepts no more frames; those in flight still arrive. */
  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#travel(() => {
      this.#state = 'closed';
      this.#wake();
    });
  }

  /** Closes the reading end, so that the writer's next frame fails. */
  refuse(): void {
    if (this.#isOpen()) this.#state = 'closed';
    this.#arrived.length = 0;
    this.#wake();
  }

  breakOff(): void {
    if (this.#state === 'closed') return;
    this.#state = 'broken';
    this.#arrived.length = 0;
    this.#wake();
  }

  #isOpen(): boolean {
    return this.#state === 'open' || this.#state === 'closing';
  }

  #isBroken(): boolean {
    return this.#state === 'broken';
  }

  /** Calls `arrive` when a piece sent now arrives, unless the line breaks first. */
  #travel(arrive: () => void): void {
    const { clock, random, latencyMs = 10, distanceMs = 0, cutChance = 0 } = this.#options;
    const cut = random.chance(cutChance);
    const dueMs = Math.max(
      this.#lastDueMs,
      clock.monotonicMs() + distanceMs + random.float() * latencyMs,
    );
    this.#lastDueMs = dueMs;
    const piece = (): void => {
      if (cut) this.#line.cut();
      else if (this.#isOpen()) arrive();
    };
    this.#onTheWay.push(piece);
    // Equal times may differ by a rounding error in the clock, so the queue decides the order.
    const next = (): void => this.#onTheWay.shift()?.();
    clock.after(dueMs - clock.monotonicMs(), () => this.#line.land(next));
  }

  #arrive(frame: Uint8Array): void {
    this.#arrived.push(frame);
    this.#wake();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}

class End implements SecureChannel {
  readonly peer: string | null;
  readonly #incoming: Direction;
  readonly #outgoing: Direction;

  constructor(peer: string | null, incoming: Direction, outgoing: Direction) {
    this.peer = peer;
    this.#incoming = incoming;
    this.#outgoing = outgoing;
  }

  frames(): AsyncIterable<Uint8Array> {
    return this.#incoming.frames();
  }

  send(frame: Uint8Array): Promise<void> {
    return this.#outgoing.send(frame);
  }

  async close(): Promise<void> {
    this.#outgoing.close();
    this.#incoming.refuse();
  }
}

function unreachable(): WnError {
  return new WnError('unreachable', 'the connection was lost; what was received is kept', {
    hint: 'run the command again',
  });
}
