/** Lets the lines of `wn batch` end in CR alone, as well as in LF and CR LF. */

const LF = 0x0a;
const CR = 0x0d;
const SPACE = 0x20;
const DOUBLE = 0x22;
const HASH = 0x23;
const SINGLE = 0x27;
const BACKSLASH = 0x5c;

/**
 * Replaces each CR that ends a line by LF. A CR in quotes belongs to its word, unless a CR alone has
 * ended an earlier line.
 */
export class LineEndNormaliser {
  /** True if the last chunk ended with a CR that ended a line. The LF of a CR LF may follow. */
  #isAfterCr = false;
  #endsInCr = false;

  /**
   * Joins the unfinished line `rest` and the next chunk. `isCut` means that the line's beginning
   * was dropped as too long, so the chunk may start inside quotes.
   */
  join(rest: Uint8Array, chunk: Uint8Array, isCut: boolean): Uint8Array {
    if (chunk.length === 0) return rest;
    const isPair = this.#isAfterCr && chunk[0] === LF;
    this.#endsInCr ||= this.#isAfterCr && !isPair;
    this.#isAfterCr = false;
    const next = isPair ? chunk.subarray(1) : chunk;
    if (next.includes(CR))
      return this.#replace(Buffer.concat([rest, next]), isCut ? 'unknown' : 'start');
    return rest.length === 0 ? next : Buffer.concat([rest, next]);
  }

  #replace(bytes: Uint8Array, first: State): Uint8Array {
    let state = first;
    /** The end of the CRs at `at`. A text stream of Windows turns CR LF into CR CR LF. */
    let end = 0;
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at] ?? 0;
      if (byte === CR) for (end = Math.max(end, at); bytes[end] === CR;) end += 1;
      if (byte === CR && bytes[end] !== LF && (this.#endsInCr || !QUOTED.has(state))) {
        bytes[at] = LF;
        if (at === bytes.length - 1) this.#isAfterCr = true;
        else this.#endsInCr = true;
      }
      state = bytes[at] === LF ? 'start' : after(state, byte);
    }
    return bytes;
  }
}

/** The position in a line, by the quoting rules of `splitWords`. */
type State =
  | 'unknown'
  | 'start'
  | 'comment'
  | 'plain'
  | 'escaped'
  | 'single'
  | 'double'
  | 'escapedInDouble';

const QUOTED: ReadonlySet<State> = new Set([
  'unknown',
  'escaped',
  'single',
  'double',
  'escapedInDouble',
]);

function after(state: State, byte: number): State {
  switch (state) {
    case 'start':
      // Bytes above ASCII may be a byte order mark.
      if (byte <= SPACE || byte > 0x7f) return state;
      return byte === HASH ? 'comment' : after('plain', byte);
    case 'unknown':
    case 'comment':
      return state;
    case 'plain':
      if (byte === BACKSLASH) return 'escaped';
      return byte === SINGLE ? 'single' : byte === DOUBLE ? 'double' : state;
    case 'escaped':
      return 'plain';
    case 'single':
      return byte === SINGLE ? 'plain' : state;
    case 'double':
      return byte === DOUBLE ? 'plain' : byte === BACKSLASH ? 'escapedInDouble' : state;
    case 'escapedInDouble':
      return 'double';
  }
}
