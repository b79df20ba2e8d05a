/**
 * Reaches an anchor that was replaced at the same host and port, and so has a new key. The new
 * anchor must prove its right to vote in this workspace before it gets more than a greeting.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { leafOf, type CapLookup } from '../../caps/attenuate.js';
import { withoutRecoveryProof } from '../../caps/recoveryProof.js';
import { capLookupFromChain } from '../../caps/ticket.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { CONNECT_MS } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { greetForPurpose } from '../../sync/handover.js';
import { ReplicaStore, shownCaps } from '../../sync/replicaStore.js';
import type { AdmissionVerdict } from '../../sync/session/store.js';
import type { Context } from '../workspace/context.js';
import { deviceKey } from '../workspace/repository.js';
import { parseAddressOfKind, showWnAddress } from './connect/address.js';

interface Dialable {
  readonly remote: Remote;
  open(context: Context, config: Replica['config'], options: DialOptions): Promise<Connection>;
}

/**
 * Like `Endpoint.open`, but a learned remote may lead to its successor. This stores nothing: the
 * successor's ledger names the present anchors.
 */
export async function openRemoteOrSuccessor(
  context: Context,
  replica: Replica,
  endpoint: Dialable,
  options: DialOptions,
): Promise<Connection> {
  const opened = await endpoint.open(context, replica.config, options).catch(rethrowIfBug);
  if (!(opened instanceof WnError)) return opened;
  const { url, learned } = endpoint.remote;
  const device = opened.details['answeredBy'];
  const old = parseAddressOfKind('wn', url, context.cwd);
  if (learned !== true || old === null || typeof device !== 'string') throw opened;
  const address = { ...old, device };
  // The successor has a remote of its own, and one connection to it is enough.
  if (replica.config.remotes.some((remote) => remote.url === showWnAddress(address))) throw opened;
  const { seed } = await deviceKey(context);
  const { channel } = await context.network.dial(address, seed, options);
  const greeted = await greetForPurpose('group', new VoterCheck(replica), channel, replica.ports, {
    timeoutMs: options.connectMs ?? CONNECT_MS,
  }).catch(rethrowIfBug);
  await channel.close();
  if (greeted instanceof WnError)
    throw greeted.code === 'denied' ? noSuccessor(replica, opened) : greeted;
  return context.network.dial(address, seed, options);
}

/** Admits only a device whose right to vote goes back to the workspace's creator. */
export class VoterCheck extends ReplicaStore {
  override admit(device: DeviceId | null, credential: Uint8Array): AdmissionVerdict {
    const view = this.trustedCaps();
    const shown = view && this.verifyCredential(device, credential, view);
    const mayVote = shown?.ok === true && hasRights(leafOf(shown.chain).cap.act, RIGHT_BITS.vote);
    // The session then only pulls, until the roster confirms the device.
    const claimed = shownCaps(credential)?.leaf.cap.act ?? 0;
    const mayBeNew =
      shown?.ok === false && hasRights(claimed, RIGHT_BITS.vote) && this.mayBeMember(credential);
    return mayVote || mayBeNew ? { ok: true } : { ok: false, why: 'no right to vote was shown' };
  }

  /** Null for a new clone, which has neither a history nor a ticket to check a right against. */
  private trustedCaps(): CapLookup | null {
    const { authority, author } = this.replica;
    if (authority.genesis() !== null) return authority;
    const caps = withoutRecoveryProof(author.joining?.caps);
    return caps.length === 0 ? null : capLookupFromChain(caps);
  }
}

function noSuccessor({ authority }: Replica, { message, details }: WnError): WnError {
  const rejoin = authority.roster.isStarted
    ? say`an invitation (${elsewhere(wn('member invite', ['NAME']))}), and run ${wn('join', ['FILE'])}`
    : say`a new ticket (${elsewhere(wn('invite'))}), and run ${wn('join', ['TICKET'])}`;
  return new WnError('unreachable', `${message}, and shows no right to vote in this workspace`, {
    safe: 'nothing was exchanged',
    hint: say`if it is a new anchor, a member adds it: ${elsewhere(wn('anchors add', ['ADDRESS']))}; otherwise ask for ${rejoin}`,
    details,
  });
}
