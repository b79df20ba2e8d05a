/**
 * Writes a log manually: each commit continues the previous one and is signed. A test can falsify
 * any part.
 */
import {
  encodeGroup,
  makeCommit,
  signCommit,
  type GroupForm,
  type Header,
} from '../../src/core/model/commit.js';
import type { Signer } from '../../src/core/model/crypto.js';
import { encodePayload, type FramePosition } from '../../src/core/model/frame.js';
import type { Hlc } from '../../src/core/model/hlc.js';
import type { CapId, CommitId } from '../../src/core/model/ids.js';
import type { Op } from '../../src/core/model/op.js';
import type { CommitRun } from '../../src/sync/session/store.js';

export interface Wish {
  readonly header?: Partial<Header>;
  readonly ops?: readonly Op[];
  readonly form?: GroupForm;
  /** Returns a false signature for the commit's id. Null leaves the commit unsigned. */
  readonly sign?: ((id: CommitId) => Uint8Array) | null;
}

export class Forger {
  constructor(
    /** The place of the next commit. */
    public at: FramePosition,
    /** The capability that commits cite by default. */
    private readonly cap: CapId | null,
    private readonly signer: Signer,
    private hlc: Hlc,
    readonly salt = new Uint8Array(16),
  ) {}

  run(wishes: readonly Wish[]): CommitRun {
    const { dev, epoch, seq, prev, cap } = this.at;
    const payloads = wishes.map((wish) => this.payload(wish));
    return { dev, epoch, firstSeq: seq, prev, cap, payloads };
  }

  private payload({ header = {}, ops = [], form = 'plain', sign }: Wish): Uint8Array {
    const { at, signer } = this;
    const bytes = encodeGroup({ salt: this.salt, scope: null, msg: null, ops });
    const groups = ops.length === 0 ? [] : [{ bytes, ops: ops.length, form }];
    const base = { ...at, cap: this.cap, deps: [], hlc: this.hlc, kind: 'change' as const };
    const commit = makeCommit({ ...base, ...header }, groups);
    this.hlc = commit.header.hlc + BigInt(Math.max(1, ops.length));
    this.at = { ...at, seq: at.seq + 1, prev: commit.id, cap: commit.header.cap };
    const sig = sign === undefined ? signCommit(commit.id, signer) : (sign?.(commit.id) ?? null);
    return encodePayload({ ...commit, sig }, at);
  }
}
