/**
 * The revocations in the commits stored here, and the roster's endings: which of them count, which commits they void, and
 * which verdicts change when a new one arrives. `caps/revocation.ts` has the rules.
 */
import { leafOf, type CapChain } from '../../caps/attenuate.js';
import {
  addRevocation,
  lastValidSeq,
  findVoidingRevocation,
  isRevocationRedundant,
  isRevocationVoid,
  effectiveRevocations,
  whyMayNotRevoke,
  type RevocationsByCap,
  type Revocation,
} from '../../caps/revocation.js';
import { capOfEnrolment } from '../../caps/roster/roster.js';
import { decodeCanonical } from '../../core/encoding/canonical.js';
import type { Commit, OpGroup } from '../../core/model/commit.js';
import type { CapId, LogId } from '../../core/model/ids.js';
import { decodeOp, encodeOp, type LogPosition, type Op } from '../../core/model/op.js';
import type { CommitRef, History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import type { CutEnding, RosterIndex } from './rosterIndex.js';
import { id, record, uint } from '../../core/encoding/codec.js';

export type RevokeOp = Extract<Op, { readonly op: 'revoke' }>;

const KEPT = record('revocation', {
  log: id('log', 16),
  seq: uint('seq'),
  by: id('capability'),
  op: { encode: encodeOp, decode: (value) => decodeOp(value ?? null) },
});

interface ChainLookup {
  chainOf(cap: CapId): CapChain | null;
  enrolledUntil(chain: CapChain, atMs: number): readonly CapChain[];
}

/** A position after all commits. Stands for future commits. */
const FUTURE: LogPosition = { log: '', seq: Number.MAX_SAFE_INTEGER };

export class Revocations {
  /**
   * `held` caches all revocations, and `standing` those that are in effect. Null until first used.
   */
  private held: Map<CapId, Revocation[]> | null = null;
  private standing: Map<CapId, Revocation[]> | null = null;

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly rosterIndex: RosterIndex,
    private readonly chains: ChainLookup,
  ) {}

  /** The revocations that count. */
  get all(): readonly Revocation[] {
    return allIn(this.counting);
  }

  private get known(): Map<CapId, Revocation[]> {
    if (this.held !== null) return this.held;
    this.held = new Map();
    for (const one of this.read()) addRevocation(this.held, one);
    return this.held;
  }

  private get counting(): Map<CapId, Revocation[]> {
    this.standing ??= effectiveRevocations(allIn(this.known), this.knows);
    return this.standing;
  }

  private readonly knows = (at: LogPosition, log: LogId): number => this.history.knows(at, log);

  private *read(): Iterable<Revocation> {
    for (const [, bytes] of this.tables.prefix(key.table('revocation'))) {
      const { op, by, ...at } = KEPT.decode(decodeCanonical(bytes));
      const chain = this.chains.chainOf(by);
      if (op.op !== 'revoke' || chain === null || !this.mayHaveEffect(chain, op)) continue;
      yield { at, by: chain, cap: op.cap, cut: op.cut, spared: op.spared };
    }
    for (const ending of this.rosterIndex.endings()) yield this.ofEnding(ending);
  }

  /** The verdict on a commit doesn't check its right to revoke an enrolled capability. */
  mayHaveEffect(by: CapChain, { cap, cut }: RevokeOp): boolean {
    const of = this.rosterIndex.roster.enrolment(cap) === null ? null : this.chains.chainOf(cap);
    return of === null || whyMayNotRevoke(by, of, cut !== null) === null;
  }

  private ofEnding({ enrolment, ending, cut: { at, voidFrom } }: CutEnding): Revocation {
    const by = this.chains.chainOf(ending.by) ?? [capOfEnrolment(enrolment)];
    const byRoster = { voidFrom, successor: ending.successor };
    return { at, by, cap: enrolment.id, cut: null, spared: [], byRoster };
  }

  /** Adds new endings of the roster. Read `all` before they are stored. Returns the same as `take`. */
  takeEndings(endings: readonly CutEnding[]): readonly Revocation[] {
    const added = endings.map((ending) => this.ofEnding(ending));
    for (const one of added) addRevocation(this.known, one);
    return added.length === 0 ? [] : this.addCounting(added);
  }

  /** Call this for each folded commit. It may give the cut of endings. Returns the same as `take`. */
  takeCut(at: CommitRef): readonly Revocation[] {
    if (!this.rosterIndex.isAwaitedCut(at)) return [];
    // Loads the others while these endings are still left out.
    this.standing = this.counting;
    return this.takeEndings(this.rosterIndex.takeCut(at));
  }

  /**
   * The first revocation that voids a commit under a chain, among those that `concerns` selects.
   * Null if the commit counts.
   */
  of(
    chain: CapChain,
    at: LogPosition | null,
    concerns?: (one: Revocation) => boolean,
  ): Revocation | null {
    return findVoidingRevocation(this.counting, chain, at ?? FUTURE, this.knows, concerns);
  }

  /**
   * Adds the revocations of a commit whose author was allowed to make them. Returns those that
   * began or ceased to count.
   */
  take({ log, header }: Commit, groups: readonly (OpGroup | null)[]): readonly Revocation[] {
    const { known, counting } = this;
    const by = this.chains.chainOf(header.cap ?? '');
    if (by === null) return [];
    const at = { log, seq: header.seq };
    const number = this.history.log(log)?.number ?? 0;
    const added: Revocation[] = [];
    for (const op of groups.flatMap((group) => group?.ops ?? [])) {
      if (op.op !== 'revoke' || !this.mayHaveEffect(by, op)) continue;
      const one = { at, by, cap: op.cap, cut: op.cut, spared: op.spared };
      if (isRevocationRedundant(one, known)) continue;
      const kept = { ...at, by: header.cap ?? '', op };
      this.tables.write(key.revocation(number, header.seq, added.length), KEPT, kept);
      addRevocation(known, one);
      added.push(one);
    }
    return this.addCounting(added.filter((one) => !isRevocationVoid(one, counting, this.knows)));
  }

  /** Returns the revocations that change because `more` now count. */
  private addCounting(more: readonly Revocation[]): readonly Revocation[] {
    const { all: before, counting } = this;
    const byCap = effectiveRevocations(more, this.knows);
    // Usually nobody whose rights end has revoked anything. Then the other revocations keep their
    // effect.
    if (!before.some((one) => isRevocationVoid(one, byCap, this.knows))) {
      for (const one of more) addRevocation(counting, one);
      return more;
    }
    this.standing = effectiveRevocations(allIn(this.known), this.knows);
    const after = new Set(this.all);
    const fallen = before.filter((one) => !after.delete(one));
    return [...fallen, ...after];
  }

  /**
   * The folded commits whose verdict may change with these revocations: those that depend on a
   * revoked capability and come after its cut.
   */
  *concerned(
    changed: readonly Revocation[],
  ): Iterable<{ readonly at: CommitRef; readonly chain: CapChain }> {
    for (const record of this.history.allLogs()) {
      const log = this.history.logIdOf(record);
      for (const { cap, first, last } of this.history.citedCaps(log)) {
        const chain = this.chains.chainOf(cap);
        if (chain === null) continue;
        const ids = this.withSuccessors(chain);
        const ending = changed.filter((one) => ids.includes(one.cap) && !isSpared(one, chain));
        const cut = Math.min(...ending.map((one) => lastValidSeq(one, log, this.knows)));
        for (let seq = Math.max(first, cut + 1); seq <= Math.min(last, record.folded); seq++) {
          yield { at: { log, seq }, chain };
        }
      }
    }
  }

  /** The live commits that planned revocations would void. None without a cut. */
  voidedBy(ops: readonly RevokeOp[]): readonly CommitRef[] {
    const planned = ops
      .filter(({ cut }) => cut !== null)
      .map(({ cap, cut, spared }) => ({ at: FUTURE, by: [], cap, cut, spared }));
    const commits = planned.length === 0 ? [] : Array.from(this.concerned(planned), ({ at }) => at);
    return commits.filter((at) => this.history.record(at)?.state === 'live');
  }

  /** The capabilities whose revocation may concern a commit under this chain. */
  private withSuccessors(chain: CapChain): readonly CapId[] {
    const hasSuccessor = leafOf(chain).enrolment?.endings[0]?.successor != null;
    const others = hasSuccessor ? this.chains.enrolledUntil(chain, Infinity) : [];
    return [chain, ...others].flat().map(({ id }) => id);
  }

  refresh(): void {
    this.held = null;
    this.standing = null;
  }
}

function isSpared({ cap, spared }: Revocation, chain: CapChain): boolean {
  return chain.some((link) => link.cap.prf === cap && spared.includes(link.id) && !link.enrolment);
}

function allIn(byCap: RevocationsByCap): readonly Revocation[] {
  return [...byCap.values()].flat();
}
