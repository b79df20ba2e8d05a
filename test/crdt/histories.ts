/**
 * Random histories: a few devices write to one field and pull from each other. Ops include their
 * causal past, so that models can derive results from causality alone.
 */
import * as fc from 'fast-check';
import { encodeCanonical, type Canonical } from '../../src/core/encoding/canonical.js';
import { toHex } from '../../src/core/bytes.js';
import { stamp, type Stamp } from '../../src/core/model/hlc.js';
import type { LogId } from '../../src/core/model/ids.js';
import type { FieldType } from '../../src/crdt/types.js';
import type { Value } from '../../src/crdt/value.js';

export const DEVICES = 4;

export function log(device: number): LogId {
  return `${'0'.repeat(31)}${device.toString(16)}`;
}

export interface Step {
  readonly device: number;
  /** The device to pull from. Null means writing instead. */
  readonly pull: number | null;
  /** Selects the change, for `Subject.intend`. */
  readonly choice: number;
  /** The jump of the device's clock. */
  readonly skew: number;
}

const device = fc.nat(DEVICES - 1);
const choice = fc.nat(999_999);
const skew = fc.nat(3);
const write = fc.record({ device, pull: fc.constant(null), choice, skew });
const pull = fc.record({ device, pull: device, choice, skew });

export const steps: fc.Arbitrary<readonly Step[]> = fc.array(
  fc.oneof({ arbitrary: write, weight: 3 }, { arbitrary: pull, weight: 2 }),
  { minLength: 4, maxLength: 36 },
);

/** An op with its author's intention and the ops that he had seen. */
export interface PastOp<Intent> {
  readonly index: number;
  readonly at: Stamp;
  readonly log: LogId;
  readonly past: ReadonlySet<number>;
  readonly intent: Intent;
}

export interface MadeOp<State, Arg, Intent> extends PastOp<Intent> {
  readonly arg: Arg;
  readonly before: State;
  readonly after: State;
}

/** Information about a type that the laws need in addition to the type itself. */
export interface Subject<State, Arg, Intent> {
  readonly type: FieldType<State, Arg>;
  /** Converts a number to a user's intention and the argument for it. */
  intend(choice: number, state: State): { readonly intent: Intent; readonly arg: Arg };
  /** The value and losers according to causality: a simple version of the type's promise. */
  model(live: readonly PastOp<Intent>[], all: readonly PastOp<Intent>[]): Outcome;
  /** Arbitrary arguments that a malicious author could send. */
  readonly anyArg: fc.Arbitrary<Arg>;
  /** The value of an unset field after its first write was undone. */
  readonly blank: Value | undefined;
  /** True if concurrent writes can lose and are then listed. */
  readonly contested: boolean;
  /** False if only the log prevents duplicates. */
  readonly idempotent: boolean;
}

export type AnySubject = Subject<unknown, unknown, unknown>;

export interface Outcome {
  readonly value: Value | undefined;
  readonly losers: readonly { readonly value: Value | undefined; readonly at: Stamp }[];
}

/** Runs the steps. Returns all ops, each after those in its past. */
export function play<State, Arg, Intent>(
  subject: Subject<State, Arg, Intent>,
  script: readonly Step[],
): readonly MadeOp<State, Arg, Intent>[] {
  const { type } = subject;
  const ops: MadeOp<State, Arg, Intent>[] = [];
  const devices = Array.from({ length: DEVICES }, () => ({
    state: type.empty(),
    known: new Set<number>(),
    time: 0,
  }));
  for (const step of script) {
    const self = devices[step.device];
    if (self === undefined) throw new Error('no such device');
    if (step.pull === null) {
      self.time += 1 + step.skew;
      const at = stamp(BigInt(self.time), log(step.device));
      const { intent, arg } = subject.intend(step.choice, self.state);
      const before = self.state;
      const past = new Set(self.known);
      self.state = type.apply(before, arg, at);
      self.known.add(ops.length);
      const index = ops.length;
      ops.push({ index, at, log: log(step.device), past, intent, arg, before, after: self.state });
      continue;
    }
    const other = devices[step.pull];
    for (const index of [...(other?.known ?? [])].sort((a, b) => a - b)) {
      const op = ops[index];
      if (op === undefined || self.known.has(index)) continue;
      self.state = type.apply(self.state, op.arg, op.at);
      self.known.add(index);
      self.time = Math.max(self.time, Number.parseInt(op.at.slice(0, 16), 16));
    }
  }
  return ops;
}

/** A causal order of the ops, chosen by `weights`. */
export function causalOrder<Op extends PastOp<unknown>>(
  ops: readonly Op[],
  weights: readonly number[],
): readonly Op[] {
  const left = new Set(ops);
  const held = new Set(ops.map((op) => op.index));
  const done = new Set<number>();
  const order: Op[] = [];
  while (left.size > 0) {
    const ready = [...left].filter((op) =>
      [...op.past].every((index) => done.has(index) || !held.has(index)),
    );
    const next = ready[(weights[order.length % weights.length] ?? 0) % ready.length];
    if (next === undefined) throw new Error('a history with a cycle');
    order.push(next);
    left.delete(next);
    done.add(next.index);
  }
  return order;
}

export function concurrent(a: PastOp<unknown>, b: PastOp<unknown>): boolean {
  return a.index !== b.index && !a.past.has(b.index) && !b.past.has(a.index);
}

export function pairsOf<T>(items: readonly T[]): readonly (readonly [T, T])[] {
  return items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b] as const));
}

export function fold<State, Arg>(
  type: FieldType<State, Arg>,
  ops: readonly { readonly arg: Arg; readonly at: Stamp }[],
): State {
  return ops.reduce((state, op) => type.apply(state, op.arg, op.at), type.empty());
}

/** Encodes a canonical value as text. Equal texts mean equal values. */
export function spell(value: Canonical | undefined): string {
  return value === undefined ? 'absent' : toHex(encodeCanonical(value));
}

export function spellOutcome({ value, losers }: Outcome): readonly string[] {
  return [spell(value), ...losers.map((loser) => `${loser.at} ${spell(loser.value)}`)];
}
