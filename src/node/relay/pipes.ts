/**
 * Pipes of a relay, which carry bytes from each end to the other. A source is read only while its
 * reader keeps up, and while all pipes together stay within their bound. So neither one slow reader
 * nor many can fill the memory.
 */
import type { Duplex } from 'node:stream';
import {
  RELAY_BUFFERED_BYTES_MAX,
  RELAY_IDLE_MS,
  RELAY_PIPE_BUFFER_BYTES,
} from '../../core/limits.js';

export interface PipeLimits {
  readonly perDirection: number;
  readonly all: number;
  readonly idleMs: number;
}

const BOUNDS: PipeLimits = {
  perDirection: RELAY_PIPE_BUFFER_BYTES,
  all: RELAY_BUFFERED_BYTES_MAX,
  idleMs: RELAY_IDLE_MS,
};

export class PipeCopier {
  private readonly piped = new WeakSet<Duplex>();
  private readonly held = new Map<Duplex, number>();
  /** Sources that wait for room. */
  private readonly paused = new Map<Duplex, Duplex>();
  /** Bytes that wait for slow readers, in all pipes. */
  bufferedBytes = 0;

  constructor(private readonly bounds: PipeLimits = BOUNDS) {}

  has(end: Duplex): boolean {
    return this.piped.has(end);
  }

  join(a: Duplex, b: Duplex): void {
    const idle = setTimeout(() => [a, b].forEach((end) => end.destroy()), this.bounds.idleMs);
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      this.piped.add(from);
      from.on('data', (bytes: Buffer) => {
        idle.refresh();
        to.write(bytes, () => this.settle(to));
        this.settle(to);
        if (this.hasRoom(to)) return;
        this.paused.set(from, to);
        from.pause();
      });
      from.once('end', () => to.end());
      from.once('close', () => {
        clearTimeout(idle);
        this.forget(from);
        // Data on its way to the other end still arrives.
        if (!to.writableEnded) to.end();
      });
    }
  }

  private hasRoom(to: Duplex): boolean {
    return to.writableLength < this.bounds.perDirection && this.bufferedBytes < this.bounds.all;
  }

  /** Updates the count of bytes buffered for `to`, and resumes paused sources that have room. */
  private settle(to: Duplex): void {
    const waiting = to.destroyed ? 0 : to.writableLength;
    this.bufferedBytes += waiting - (this.held.get(to) ?? 0);
    if (waiting === 0) this.held.delete(to);
    else this.held.set(to, waiting);
    for (const [from, reader] of this.paused) {
      if (!this.hasRoom(reader)) continue;
      this.paused.delete(from);
      from.resume();
    }
  }

  private forget(end: Duplex): void {
    this.bufferedBytes -= this.held.get(end) ?? 0;
    this.held.delete(end);
    this.paused.delete(end);
  }
}
