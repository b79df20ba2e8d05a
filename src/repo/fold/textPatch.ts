/**
 * Describes a text by the parts that it shares with an earlier version. A command may do this for
 * thousands of texts, so the search is greedy and takes linear time. It misses parts that have
 * moved far.
 */

/** New bytes, or a range of the base. */
export type PatchPart = Uint8Array | readonly [offset: number, length: number];

/** A shorter match is often chance, and saves little. */
const MATCH_BYTES = 32;
/** About what a range takes in the index. */
const RANGE_BYTES = 8;
/** After a difference, the base is searched this many times as far as the text was skipped. */
const REACH_PER_SKIP = 4;
const STEP_BYTES = [32_768, 2_048, 128, 8, 1];

/** Null if the patch would take more than `bytesMax`. */
export function makePatch(base: Buffer, text: Buffer, bytesMax: number): PatchPart[] | null {
  const patch: PatchPart[] = [];
  let [inBase, inText, bytes] = [0, 0, 0];
  for (;;) {
    const match = findMatch(base, inBase, text, inText);
    const added = text.subarray(inText, match?.inText);
    bytes += added.length + RANGE_BYTES;
    if (bytes > bytesMax) return null;
    if (added.length > 0) patch.push(added);
    if (match === null) return patch;
    patch.push([match.inBase, match.length]);
    [inBase, inText] = [match.inBase + match.length, match.inText + match.length];
  }
}

/** May leave out what follows the first `bytesWanted`. `readBase` returns at least `bytes` bytes. */
export function applyPatch(
  patch: readonly PatchPart[],
  readBase: (bytes: number) => Buffer,
  bytesWanted: number,
): Buffer {
  const wanted: PatchPart[] = [];
  let [bytes, baseBytes] = [0, 0];
  for (const part of patch) {
    if (bytes >= bytesWanted) break;
    const isNew = part instanceof Uint8Array;
    const length = isNew ? part.length : Math.min(part[1], bytesWanted - bytes);
    wanted.push(isNew ? part : [part[0], length]);
    if (!isNew) baseBytes = Math.max(baseBytes, part[0] + length);
    bytes += length;
  }
  const base = readBase(baseBytes);
  return Buffer.concat(
    wanted.map((part) =>
      part instanceof Uint8Array ? part : base.subarray(part[0], part[0] + part[1]),
    ),
  );
}

interface Match {
  readonly inBase: number;
  readonly inText: number;
  readonly length: number;
}

/**
 * The next shared part from `inText` on. Skips twice as far with each try, so that the search costs
 * in proportion to the edit.
 */
function findMatch(base: Buffer, inBase: number, text: Buffer, inText: number): Match | null {
  const lastProbe = text.length - MATCH_BYTES;
  if (inText > lastProbe) return null;
  for (let skip = 0; ; skip = Math.max(MATCH_BYTES, 2 * skip)) {
    const probe = Math.min(inText + skip, lastProbe);
    const reach = MATCH_BYTES + REACH_PER_SKIP * skip;
    const from = Math.max(0, inBase - skip);
    const found = base
      .subarray(from, inBase + reach)
      .indexOf(text.subarray(probe, probe + MATCH_BYTES));
    if (found >= 0) return widen(base, from + found, text, probe, probe - inText);
    if (probe === lastProbe && inBase + reach >= base.length) return null;
  }
}

/** Extends a match in both directions, but by at most `backMax` bytes towards the start. */
function widen(base: Buffer, inBase: number, text: Buffer, inText: number, backMax: number): Match {
  const isSame = (from: number, end: number): boolean =>
    base.compare(text, inText + from, inText + end, inBase + from, inBase + end) === 0;
  const least = -Math.min(inBase, backMax);
  const most = Math.min(base.length - inBase, text.length - inText);
  let [from, end] = [0, MATCH_BYTES];
  for (const step of STEP_BYTES) {
    while (from - step >= least && isSame(from - step, from)) from -= step;
    while (end + step <= most && isSame(end, end + step)) end += step;
  }
  return { inBase: inBase + from, inText: inText + from, length: end - from };
}
