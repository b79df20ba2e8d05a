/**
 * Merges with Diamond Types. This class copies each of our ops, with its parents, into that
 * library's op log. Only for documents without void ops. Callers must check positions first,
 * because Diamond Types silently clamps invalid ones.
 */
import type { Branch, OpLog } from 'diamond-types-node';
import { assert } from '../../core/errors.js';
import { countCodePoints } from '../diff/codepoints.js';
import type { EventGraph, Version } from './graph.js';
import type { MergeEngine } from './merged.js';
import type { TextOp } from './op.js';

/** The parts of the package `diamond-types-node` 1.0.2 that we use. */
export interface DiamondTypes {
  readonly OpLog: new () => OpLog;
  readonly Branch: new () => Branch;
}

/** Diamond Types panics on longer names. */
const AGENT_BYTES_MAX = 49;

export class DiamondEngine implements MergeEngine {
  readonly #graph: EventGraph;
  readonly #module: DiamondTypes;
  readonly #log: OpLog;
  /** The text of all ops, updated on demand. */
  readonly #tip: Branch;
  #agent = '';
  /** The local version after each op. There may be several after an op without runs. */
  readonly #versions: (number | Uint32Array)[] = [];

  constructor(graph: EventGraph, module: DiamondTypes) {
    this.#graph = graph;
    this.#module = module;
    this.#log = new module.OpLog();
    this.#tip = new module.Branch();
  }

  append({ log, runs }: TextOp): void {
    if (log !== this.#agent) {
      assert(
        log.length <= AGENT_BYTES_MAX,
        () => `Diamond Types takes agent names up to ${AGENT_BYTES_MAX} bytes, got ${log}`,
      );
      this.#log.setAgent(log);
      this.#agent = log;
    }
    // Without parents, Diamond Types uses all its heads. This is the usual case, and faster.
    const isOnAll = this.#graph.heads.length === 1;
    const parents = () => this.#local(this.#graph.parents(this.#versions.length));
    let at = isOnAll ? undefined : parents();
    let last: number | undefined;
    for (const [pos, what] of runs) {
      last = typeof what === 'string' ? this.#log.ins(pos, what, at) : this.#log.del(pos, what, at);
      at = isOnAll ? undefined : Uint32Array.of(last);
    }
    this.#versions.push(last ?? parents());
  }

  text(version?: Version): string {
    if (version !== undefined) return this.#checkout(version);
    this.#tip.merge(this.#log);
    return this.#tip.get();
  }

  fullText(version?: Version): string {
    return this.text(version);
  }

  fullLength(version: Version): number {
    return countCodePoints(this.#checkout(version));
  }

  free(): void {
    this.#tip.free();
    this.#log.free();
  }

  #checkout(version: Version): string {
    const branch = new this.#module.Branch();
    branch.merge(this.#log, this.#local(version));
    const text = branch.get();
    branch.free();
    return text;
  }

  /** Sorted local versions. */
  #local(version: Version): Uint32Array {
    const locals = version.map((op) => this.#versions[op]!);
    if (locals.every((local): local is number => typeof local === 'number')) {
      return locals.length === 1 ? Uint32Array.of(locals[0]!) : Uint32Array.from(locals).sort();
    }
    // An op without runs stands for its parents, which may be in the past of another op.
    return locals
      .map((local) => (typeof local === 'number' ? Uint32Array.of(local) : local))
      .reduce((a, b) => this.#log.mergeVersions(a, b));
  }
}
