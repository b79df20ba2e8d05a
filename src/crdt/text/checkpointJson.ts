/**
 * A checkpoint as JSON, which is the fastest form to parse in a process that has just started. Only
 * the index stores it, so a change here needs a new `INDEX_VERSION`, and no new format.
 */
import type { CheckpointOp, TextCheckpoint } from './checkpoint.js';
import { clashName, type OpenClash } from './clashes.js';
import type { MergedVersion } from './versions.js';

/** A clash stays open through many ops, and only moves. So each op stores just its position. */
type PlacedClash = readonly [clash: number, start: number, end: number];
type WithPlacedClashes<T> = Omit<T, 'clashes'> & { readonly clashes: readonly PlacedClash[] };

interface StoredCheckpoint extends Omit<TextCheckpoint, 'ops' | 'merges'> {
  readonly ops: readonly WithPlacedClashes<Omit<CheckpointOp, 'time'> & { time: string }>[];
  readonly merges: readonly WithPlacedClashes<MergedVersion>[];
  readonly clashes: readonly OpenClash[];
}

export function encodeCheckpoint(checkpoint: TextCheckpoint): string {
  const clashes: OpenClash[] = [];
  const numbers = new Map<string, number>();
  const placed = (clash: OpenClash): PlacedClash => {
    const name = JSON.stringify([clashName(clash), clash.reason, clash.keptOnly]);
    if (!numbers.has(name)) numbers.set(name, clashes.push(clash) - 1);
    return [numbers.get(name)!, ...clash.range];
  };
  return JSON.stringify({
    ...checkpoint,
    ops: checkpoint.ops.map((op) => ({
      ...op,
      time: String(op.time),
      clashes: op.clashes.map(placed),
    })),
    merges: checkpoint.merges.map((merge) => ({ ...merge, clashes: merge.clashes.map(placed) })),
    clashes,
  } satisfies StoredCheckpoint);
}

export function decodeCheckpoint(json: string): TextCheckpoint {
  const { ops, merges, clashes, ...rest } = JSON.parse(json) as StoredCheckpoint;
  const open = ([clash, start, end]: PlacedClash): OpenClash => ({
    ...clashes[clash]!,
    range: [start, end],
  });
  return {
    ...rest,
    ops: ops.map((op) => ({ ...op, time: BigInt(op.time), clashes: op.clashes.map(open) })),
    merges: merges.map((merge) => ({ ...merge, clashes: merge.clashes.map(open) })),
  };
}
