/**
 * Merges with Diamond Types. This class copies each of our ops, with its parents, into that
 * library's op log. Only for a whole history without void ops. Callers must check positions
 * first, because Diamond Types silently clamps invalid ones.
 */
import type { Branch, OpLog } from 'diamond-types-node';
import { assert } from '../../core/errors.js';
import { countCodePoints } from '../diff/codepoints.js';
import { sameVersion, type EventGraph, type Version } from './graph.js';
import type { MergeEngine } from './merged.js';
import type { TextOp } from './op.js';

/** The parts of the package `diamond-types-node` 1.0.2 that we use. */
export interface DiamondTypes {
  readonly OpLog: new () => OpLog;
  readonly Branch: new () => Branch;
}

/** Diamond Types panics on longer names. */
const AGENT_BYTES_MAX = 49;

/** The library's objects. They are in WebAssembly's memory, which the garbage collector doesn't see. */
interface Loaded {
  readonly module: DiamondTypes;
  readonly log: OpLog;
  /** The text of all ops, updated on demand. */
  readonly tip: Branch;
}

/** Frees the engines that nobody closes, such as those of a view of the past. */
const unreachable = new FinalizationRegistry(release);

function release({ log, tip }: Loaded): void {
  tip.free();
  log.free();
}

export class DiamondEngine implements MergeEngine {
  readonly #graph: EventGraph;
  readonly #load: () => DiamondTypes;
  #loaded: Loaded | undefined;
  /** The newest ops. They are copied when a text is next requested. */
  #waiting: (readonly [op: TextOp, isOnAllHeads: boolean])[] = [];
  #agent = '';
  /** The local version after each op. There may be several after an op without runs. */
  readonly #versions: (number | Uint32Array)[] = [];

  constructor(graph: EventGraph, load: () => DiamondTypes) {
    this.#graph = graph;
    this.#load = load;
  }

  append(op: TextOp): void {
    assert(
      op.log.length <= AGENT_BYTES_MAX,
      () => `Diamond Types takes agent names up to ${AGENT_BYTES_MAX} bytes, got ${op.log}`,
    );
    this.#waiting.push([op, this.#graph.heads.length === 1]);
  }

  text(version: Version): string {
    const { module, log, tip } = this.#upToDate();
    if (sameVersion(version, this.#graph.heads)) {
      tip.merge(log);
      return tip.get();
    }
    const branch = new module.Branch();
    branch.merge(log, this.#local(log, version));
    const text = branch.get();
    branch.free();
    return text;
  }

  fullLength(version: Version): number {
    return countCodePoints(this.text(version));
  }

  /** Don't use the engine afterwards. */
  free(): void {
    if (this.#loaded !== undefined && unreachable.unregister(this)) release(this.#loaded);
  }

  #upToDate(): Loaded {
    if (this.#loaded === undefined) {
      const module = this.#load();
      this.#loaded = { module, log: new module.OpLog(), tip: new module.Branch() };
      unreachable.register(this, this.#loaded, this);
    }
    for (const [op, isOnAll] of this.#waiting) this.#copy(this.#loaded.log, op, isOnAll);
    this.#waiting = [];
    return this.#loaded;
  }

  #copy(log: OpLog, { log: agent, runs }: TextOp, isOnAll: boolean): void {
    if (agent !== this.#agent) log.setAgent(agent);
    this.#agent = agent;
    const parents = () => this.#local(log, this.#graph.parents(this.#versions.length));
    // Without parents, Diamond Types uses all its heads. This is the usual case, and faster.
    let at = isOnAll ? undefined : parents();
    let last: number | undefined;
    for (const [pos, what] of runs) {
      last = typeof what === 'string' ? log.ins(pos, what, at) : log.del(pos, what, at);
      at = isOnAll ? undefined : Uint32Array.of(last);
    }
    this.#versions.push(last ?? parents());
  }

  /** Sorted local versions. */
  #local(log: OpLog, version: Version): Uint32Array {
    const locals = version.map((op) => this.#versions[op]!);
    if (locals.every((local): local is number => typeof local === 'number')) {
      return locals.length === 1 ? Uint32Array.of(locals[0]!) : Uint32Array.from(locals).sort();
    }
    // An op without runs stands for its parents, which may be in the past of another op.
    return locals
      .map((local) => (typeof local === 'number' ? Uint32Array.of(local) : local))
      .reduce((a, b) => log.mergeVersions(a, b));
  }
}
