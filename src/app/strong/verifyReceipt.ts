/** Reads and verifies receipts, and explains the result. */
import { effectsOf } from '../../consensus/strong/outcome.js';
import { parseJson } from '../../core/encoding/json.js';
import { orNull } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import { showWallTime } from '../../core/model/hlc.js';
import { parseId, showDevice, showId, type WorkspaceId } from '../../core/model/ids.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { verifyReceipt, type ReceiptFault } from '../../consensus/receipts/receipt.js';
import { decodeReceipt } from '../../consensus/receipts/receiptText.js';
import type { Effect, MemberId, Receipt } from '../../consensus/strong/types.js';
import type { Value } from '../../core/encoding/value.js';
import { marksPlaceholderId } from '../../core/model/strong.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { readText } from '../../node/disk/readFile.js';
import type { Context } from '../workspace/context.js';
import { findRepositoryOrNull } from '../workspace/location.js';
import { fieldName, fieldValueForJson } from '../results/operations.js';
import { readTextArgument } from '../workspace/input.js';

export interface EffectResult {
  readonly effect: string;
  readonly id?: string;
  readonly field?: string;
  readonly value?: unknown;
  readonly [fact: string]: unknown;
}

export interface ReceiptCheckResult {
  readonly valid: boolean;
  /** The reason why it isn't valid. */
  readonly why?: UserText;
  /** The workspace that the receipt claims to be from. */
  readonly workspace: string;
  readonly index: number;
  readonly term: number;
  /** By the group leader's clock. Null for an entry without a request. */
  readonly time: string | null;
  readonly outcome: 'accepted' | 'rejected' | 'repeat';
  /** The entry's effects. Worknodes are given by id. */
  readonly effects: readonly EffectResult[];
  /**
   * Proof that the entry was the worknode's latest when the nonce was made. Null if the receipt has
   * none.
   */
  readonly latest: {
    readonly id: string;
    readonly nonce: string;
    readonly signers: readonly string[];
  } | null;
  /** Devices with valid signatures. Empty if the receipt proves nothing. */
  readonly signers: readonly string[];
  /** Present if a storage decided. The signer is then a member that has appended the entry. */
  readonly storage?: true;
}

const FAULTS: Readonly<Record<ReceiptFault, string>> = {
  wrong_workspace: 'it belongs to another workspace',
  wrong_group: 'it belongs to another group',
  wrong_configuration: 'its signatures belong to another configuration of the group',
  duplicate_signer: 'it counts one signer twice',
  learner_signer: 'a signer doesn’t vote yet',
  unknown_signer: 'a signer never belonged to the group',
  removed_signer: 'a signer no longer votes',
  minority: 'fewer than a majority signed it',
  one_majority: 'the group was changing, and only one of the two majorities signed it',
  forged_signature: 'a signature is forged',
  old_term: 'its signatures are older than the entry',
  wrong_term: 'its signatures belong to another term than the entry',
  not_covered: 'its signatures cover only what came before the entry',
  altered_path: 'the entry is not among what was signed',
  altered_entry: 'the entry was altered',
  altered_outcome: 'the outcome was altered',
  broken_history: 'the history of the group in it has a gap',
  fresh_signer: 'a signer of the latest state doesn’t vote, or is counted twice',
  fresh_minority: 'fewer than a majority signed that it is the latest',
  fresh_forged: 'a signature that it is the latest is forged',
};

/**
 * Reads a receipt from a file, from standard input for `-`, or from the argument itself. Throws
 * `not_found` or `invalid`.
 */
export async function readReceipt(context: Context, argument: string): Promise<Receipt> {
  const hint = 'give the file that a receipt was saved in, or - for standard input';
  return decodeReceipt((await readTextArgument(context, argument, 'receipt', hint)).text);
}

export interface ReceiptExpectations {
  /**
   * The id of the workspace that the receipt must be from. Default: the workspace around the
   * current folder, or outside a workspace, the one that the receipt names.
   */
  readonly workspace: string | undefined;
  /** The nonce that the voters must have signed. If undefined, the receipt needs no nonce. */
  readonly nonce: string | undefined;
}

export function checkReceipt(
  context: Context,
  receipt: Receipt,
  { workspace: expected, nonce }: ReceiptExpectations,
): ReceiptCheckResult {
  const claimed = hashHex('wn/commit/1', receipt.genesis);
  const ws = expected === undefined ? (workspaceAround(context) ?? claimed) : parseId(expected);
  const verdict = verifyReceipt(receipt, { from: 'workspace', ws });
  const { entry, outcome, certificate } = receipt.proof;
  const facts = {
    workspace: showId(claimed),
    index: entry.index,
    term: entry.term,
    time: timeOf(entry.data),
    outcome: outcome.outcome,
    effects: withoutMarks(effectsOf(outcome)).map(effectResult),
  };
  const why = verdict.ok ? nonceFault(receipt, nonce) : FAULTS[verdict.fault];
  if (!verdict.ok || why !== null) {
    return { valid: false, why: why ?? '', ...facts, latest: null, signers: [] };
  }
  const { known } = verdict;
  const namesOf = (signatures: readonly { readonly member: MemberId }[]): readonly string[] =>
    signatures.map(({ member }) => showDevice(known.get(member) ?? ''));
  const { fresh } = receipt;
  const latest = fresh && {
    id: showId(fresh.inquiry.node),
    nonce: fresh.inquiry.nonce,
    signers: namesOf(fresh.signatures),
  };
  const appender = certificate.appended?.by.device;
  if (appender !== undefined)
    return { valid: true, ...facts, latest, signers: [showDevice(appender)], storage: true };
  return { valid: true, ...facts, latest, signers: namesOf(certificate.signatures) };
}

function nonceFault({ fresh }: Receipt, nonce: string | undefined): UserText | null {
  if (nonce === undefined || fresh?.inquiry.nonce === nonce) return null;
  return fresh === null
    ? say`it has no signatures that it is the latest; for those, run: ${wn('show', ['PATH'], { strong: true, receipt: true, nonce: 'TEXT' })}`
    : 'it answers another nonce: it may be older than yours';
}

/** Marks are wn's own bookkeeping (`repo/fold/marks.ts`), and no part of what the user wrote. */
function withoutMarks(effects: readonly Effect[]): readonly Effect[] {
  const marks = new Set(
    effects.flatMap((one) => ('node' in one ? marksPlaceholderId(one.node) : [])),
  );
  return effects.filter((one) => !('node' in one && marks.has(one.node)));
}

function effectResult(effect: Effect): EffectResult {
  if (effect.effect === 'configured') {
    const voters = effect.configuration.voters.map(({ device }) => showDevice(device));
    return { effect: effect.effect, voters };
  }
  if (effect.effect === 'roster') return { effect: effect.effect };
  const id = showId(effect.node);
  switch (effect.effect) {
    case 'set': {
      const { path, value } = effect;
      const shown =
        value === undefined ? { unset: true } : { value: fieldValueForJson(value as Value) };
      return { effect: effect.effect, id, field: fieldName(path), ...shown };
    }
    case 'released':
      return { effect: effect.effect, id, field: fieldName(effect.path) };
    case 'created':
      return { effect: effect.effect, id, name: effect.name, type: effect.type };
    case 'claimed':
      return { effect: effect.effect, id, token: effect.token, owner: showDevice(effect.owner) };
    case 'ended':
      return { effect: effect.effect, id, token: effect.token };
    case 'deleted':
      return { effect: effect.effect, id };
  }
}

/** The workspace around the current folder. Null if there is none or it can't be read. */
function workspaceAround({ cwd, env }: Context): WorkspaceId | null {
  const location = findRepositoryOrNull(cwd, env);
  if (location === null) return null;
  const config = parseJson(readText(`${location.data}/config`)) as { workspace?: unknown } | null;
  return typeof config?.workspace === 'string' ? config.workspace : null;
}

function timeOf(data: Uint8Array): string | null {
  const read = data.byteLength === 0 ? null : orNull(() => decodeEntryData(data));
  return read && showWallTime(read.timeMs);
}
