/**
 * Verifies receipts offline. A receipt proves an entry's outcome to somebody who trusts only the
 * workspace's id or a pinned configuration.
 *
 * From there, trust follows the configuration changes. A joint configuration includes the majority
 * that was trusted before it, and that configuration agrees on its successor. A recovery is trusted
 * for its signature (`recovery.ts`).
 *
 * `ledger/ledger.ts` makes receipts. Only a signed nonce proves that an outcome was the latest at
 * some time (`fresh.ts`).
 */
import { equalBytes, toHex } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';
import { whyInvalidCertificate, type CertificateFault } from '../strong/certificate.js';
import {
  findVoter,
  isJoint,
  leaveJointConfiguration,
  loneVoterConfiguration,
  membersOf,
  sameConfiguration,
} from '../strong/configuration.js';
import { decodeEntryData, entryHash, entryLeafHash } from '../strong/entry.js';
import { whyInvalidFreshness, type FreshnessFault } from '../strong/fresh.js';
import { provesRight, type DeviceProof } from '../strong/deviceProof.js';
import { firstConfiguration, founderOf, groupFromGenesis, groupId } from '../strong/group.js';
import { decodeMoveOrNull, isAuthorizedMove } from '../strong/move.js';
import { isIncluded } from '../strong/merkle.js';
import { outcomeHash, effectsOf } from '../strong/outcome.js';
import { decodeRecovery, isAuthorizedRecovery, recoverySignerOf } from '../strong/recovery.js';
import { nullIfInvalid } from '../strong/request.js';
import type {
  Configuration,
  GroupId,
  GroupIdentity,
  MemberId,
  EntryOutcome,
  Proof,
  Receipt,
} from '../strong/types.js';

/** The verifier's starting point of trust. */
export type TrustRoot =
  | { readonly from: 'workspace'; readonly ws: WorkspaceId }
  | {
      readonly from: 'configuration';
      readonly group: GroupId;
      readonly configuration: Configuration;
    };

export type ReceiptFault =
  | CertificateFault
  | FreshnessFault
  | 'wrong_workspace'
  | 'wrong_group'
  /** A signer was a member earlier, but isn't a voter in the certificate's configuration. */
  | 'removed_signer'
  /** The certificate's term is older than the entry's. */
  | 'old_term'
  | 'wrong_term'
  | 'not_covered'
  | 'altered_path'
  | 'altered_entry'
  | 'altered_outcome'
  /** A configuration change doesn't follow from the one before. */
  | 'broken_history';

export type ReceiptVerdict =
  | {
      readonly ok: true;
      /** The configuration that certified the entry. Pin it to verify later receipts. */
      readonly configuration: Configuration;
      /** The devices of all members in any configuration that the verifier passed through. */
      readonly known: ReadonlyMap<MemberId, DeviceId>;
    }
  | { readonly ok: false; readonly fault: ReceiptFault };

/** Returns whether the receipt is valid for a verifier that trusts only `trust`. */
export function verifyReceipt(receipt: Receipt, trust: TrustRoot): ReceiptVerdict {
  const walk = trusted(receipt, trust);
  if (typeof walk === 'string') return { ok: false, fault: walk };
  const { proof, history, fresh, group } = receipt;
  const fault =
    historyFault(walk, history) ??
    proofFault(walk, proof, walk.configuration) ??
    (group === walk.group ? null : 'wrong_group') ??
    historyFault(walk, fresh?.history ?? []) ??
    (fresh && whyInvalidFreshness(walk.group, walk.configuration, fresh, proof.entry.index));
  if (fault !== null) return { ok: false, fault };
  return { ok: true, configuration: walk.configuration, known: walk.known };
}

/** Follows the configuration changes. Returns the first fault, or null. */
function historyFault(walk: Walk, history: readonly Proof[]): ReceiptFault | null {
  for (const step of history) {
    const made = configurationCreatedBy(step.outcome);
    // Changes before a pinned configuration are trusted with it.
    if (made !== null && made.index <= walk.configuration.index) continue;
    const fault = takeStep(walk, step, made);
    if (fault !== null) return fault;
  }
  return null;
}

/** A verifier's state while it follows a receipt's configuration changes. */
interface Walk {
  group: GroupId;
  /** The last recovery on the way. Entries up to its index belong to the group before it. */
  recovered: { readonly index: number; readonly predecessor: GroupId } | null;
  /**
   * The genesis header, which names the keys for recoveries. Null unless trust starts at the
   * workspace.
   */
  readonly genesis: Uint8Array | null;
  configuration: Configuration;
  /** Members of all configurations so far. */
  readonly known: Map<MemberId, DeviceId>;
}

function trusted(receipt: Receipt, trust: TrustRoot): Walk | ReceiptFault {
  const founder = orNull(() => founderOf(receipt.genesis));
  const first = founder === null ? null : groupId(founder.ws);
  if (trust.from === 'workspace' && founder?.ws !== trust.ws) return 'wrong_workspace';
  const group = trust.from === 'workspace' ? groupId(trust.ws) : trust.group;
  const isRecovered = receipt.history.some(({ entry }) => entry.type === 'recovery');
  if (receipt.group !== group && !isRecovered) return 'wrong_group';
  const configuration =
    trust.from === 'configuration'
      ? trust.configuration
      : firstConfiguration(founder?.creator ?? '', founder?.seat ?? '');
  const genesis = first === group ? receipt.genesis : null;
  const known = new Map(devicesIn(configuration));
  return { group, recovered: null, genesis, configuration, known };
}

function devicesIn(configuration: Configuration): readonly (readonly [MemberId, DeviceId])[] {
  return membersOf(configuration).map(({ id, device }) => [id, device]);
}

/** Returns the configuration that an outcome created, or null. */
export function configurationCreatedBy(outcome: EntryOutcome): Configuration | null {
  const effect = effectsOf(outcome).find((one) => one.effect === 'configured');
  return effect?.configuration ?? null;
}

function takeStep(walk: Walk, step: Proof, made: Configuration | null): ReceiptFault | null {
  if (made === null || made.index !== step.entry.index) return 'broken_history';
  if (step.entry.type === 'recovery') {
    if (!beginsAnew(walk, step, made)) return 'broken_history';
  } else if (step.entry.type === 'move') {
    if (!isValidMove(walk, step, made)) return 'broken_history';
  } else if (!isValidTransition(walk.configuration, made)) {
    return 'broken_history';
  }
  // Certified by the members trusted so far or, later, by the new configuration itself.
  const isOwn = step.certificate.configuration === made.index;
  const fault = proofFault(walk, step, isOwn ? made : walk.configuration);
  if (fault !== null) return fault;
  walk.configuration = made;
  for (const [id, device] of devicesIn(made)) walk.known.set(id, device);
  return null;
}

/**
 * Returns true if a valid recovery key signed this step. The walk then continues with the new
 * group.
 */
function beginsAnew(walk: Walk, { entry, prev, leaf }: Proof, made: Configuration): boolean {
  const recovery = nullIfInvalid(() => decodeRecovery(entry.data));
  if (recovery === null || walk.genesis === null) return false;
  const { predecessor, member } = recovery;
  const group = identityFor(walk, recovery);
  const place = { ws: founderOf(walk.genesis).ws, index: entry.index, prev };
  if (group === null || !isAuthorizedRecovery(group, place, recovery)) return false;
  walk.recovered = { index: entry.index, predecessor };
  walk.group = toHex(leaf.entry);
  return sameConfiguration(made, loneVoterConfiguration(entry.index, member));
}

/** Any member can certify for a storage, so a move counts only by its administrator's signature. */
function isValidMove(walk: Walk, { entry, certificate }: Proof, made: Configuration): boolean {
  const move = decodeMoveOrNull(entry.data);
  const group = move && identityFor(walk, move.by);
  if (move === null || group === null || certificate.configuration === made.index) return false;
  const alone = loneVoterConfiguration(entry.index, move.member);
  return isAuthorizedMove(group, entry.index, move) && sameConfiguration(made, alone);
}

/** The roots of the workspace's capabilities, as far as the device's chain needs them. */
function identityFor(
  { genesis }: Walk,
  { control }: Pick<DeviceProof, 'control'>,
): GroupIdentity | null {
  if (genesis === null) return null;
  const recovery = control && nullIfInvalid(() => recoverySignerOf(genesis, control));
  return groupFromGenesis({ ...founderOf(genesis), recovery });
}

function mayAppend(walk: Walk, by: DeviceProof, { data }: Proof['entry']): boolean {
  const group = identityFor(walk, by);
  const dated = decodeMoveOrNull(data) ?? nullIfInvalid(() => decodeEntryData(data));
  return group !== null && dated !== null && provesRight(group, by, 'strong', dated.timeMs);
}

/**
 * Returns true for a valid transition. A change starts with the previous voters as outgoing half
 * and ends by dropping that half.
 */
export function isValidTransition(before: Configuration, made: Configuration): boolean {
  if (isJoint(before)) return sameConfiguration(leaveJointConfiguration(before, made.index), made);
  const outgoing = { ...before, learners: [] };
  const half = { ...before, voters: made.outgoing, learners: [] };
  return isJoint(made) && sameConfiguration(outgoing, half);
}

function proofFault(walk: Walk, proof: Proof, configuration: Configuration): ReceiptFault | null {
  const { group, recovered, known } = walk;
  const { entry, certificate, leaf } = proof;
  if (entry.index > certificate.index) return 'not_covered';
  if (certificate.term < entry.term) return 'old_term';
  const isLast = entry.index === certificate.index;
  if (isLast && certificate.term !== entry.term) return 'wrong_term';
  const fault = whyInvalidCertificate(group, configuration, certificate);
  if (fault === 'unknown_signer') {
    const wasMember = certificate.signatures.some(
      ({ member }) => findVoter(configuration, member) === null && known.has(member),
    );
    return wasMember ? 'removed_signer' : fault;
  }
  if (fault !== null) return fault;
  if (certificate.appended && !mayAppend(walk, certificate.appended.by, entry))
    return 'unknown_signer';
  const hash = entryLeafHash(leaf);
  const { index, root } = certificate;
  if (!isIncluded(hash, entry.index - 1, index, proof.siblings, root)) return 'altered_path';
  const isOlder = recovered !== null && entry.index <= recovered.index;
  const of = isOlder ? recovered.predecessor : group;
  if (!equalBytes(entryHash(of, entry, proof.prev), leaf.entry)) return 'altered_entry';
  return equalBytes(outcomeHash(proof.outcome), leaf.outcome) ? null : 'altered_outcome';
}
