/**
 * Lets an anchor host a workspace (`wn anchors add`). The owner sends the anchor a capability, and
 * the anchor answers with its seat in the consensus group. An anchor accepts new workspaces only
 * from its owners: the devices that `anchor.json` names, else the first one that sent the secret
 * from its printed address. For a workspace that it already hosts, it also tells members the seat.
 *
 *   asked    = [name, [[cap, sig]…], secret?]   follows a greeting for `host`; the anchor's own capability is last
 *   answered = [seat]                            or an ERROR of a session
 *
 * `wn anchors remove` asks with an empty list, and gets one back. The anchor then takes no more
 * commits for the workspace, until it is asked to host the workspace again.
 */
import {
  asArray,
  asBytes,
  asText,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { cachedFromHex, equalBytes, toHex, utf8 } from '../../core/bytes.js';
import { assert, rethrowIfBug, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import { CAP_DEPTH_MAX, NAME_BYTES_MAX, SYNC_UNPROVEN_FRAME_BYTES } from '../../core/limits.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { say } from '../../core/phrase.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { decodeCap, encodeCap, type SignedCap } from '../../caps/cap.js';
import { isSignedByIssuer } from '../../caps/attenuate.js';
import type { Seat } from '../../consensus/strong/types.js';
import { sendAndRead } from '../../sync/handover.js';
import { decodeMessage } from '../../sync/session/frames.js';
import { sendErrorAndClose, type Greeting } from '../../sync/session/readHello.js';
import { notAdmittedError } from '../../sync/session/hello.js';
import { refusedByPeerError } from '../../sync/session/refusal.js';

/** A workspace for an anchor to host, with the capability for it. */
export interface HostingRequest {
  readonly workspace: WorkspaceId;
  readonly name: string;
  /** The chain below the root, in order. The anchor's own capability is last. */
  readonly caps: readonly SignedCap[];
  /** The secret from the anchor's printed address. It makes the caller the owner of a new anchor. */
  readonly secret?: string | null;
}

/** Asks an anchor to host a workspace. Throws `denied` or `unreachable`. */
export async function askToHost(
  channel: SecureChannel,
  hello: Uint8Array,
  { name, caps, secret = null }: HostingRequest,
  clock: Pick<Clock, 'after'>,
): Promise<Seat> {
  assert(channel.peer === caps.at(-1)?.cap.aud, 'the anchor must prove its key before the request');
  const chain = caps.map(({ cap, sig }) => [encodeCap(cap), sig ?? new Uint8Array()]);
  const frames = [hello, encodeCanonical(secret === null ? [name, chain] : [name, chain, secret])];
  try {
    return decodeSeat((await sendAndRead(channel, frames, clock, STRONG_TIMEOUT_MS)).frame);
  } finally {
    await channel.close();
  }
}

/** Tells an anchor that its right has ended. False if it refuses, as an earlier version does. */
export async function askToFreeze(
  channel: SecureChannel,
  hello: Uint8Array,
  clock: Pick<Clock, 'after'>,
): Promise<boolean> {
  try {
    const empty = encodeCanonical([]);
    const { frame } = await sendAndRead(channel, [hello, empty], clock, STRONG_TIMEOUT_MS);
    return equalBytes(frame, empty);
  } finally {
    await channel.close();
  }
}

function decodeSeat(frame: Uint8Array): Seat {
  const parts = asArray(decodeCanonical(frame, SYNC_UNPROVEN_FRAME_BYTES), 'answer');
  if (parts.length === 1) return toHex(asBytes(parts[0], 'seat', 8));
  const message = decodeMessage(frame, SYNC_UNPROVEN_FRAME_BYTES);
  if (message?.type === 'error' && message.code === 'denied') throw notOwner();
  if (message?.type === 'error') throw refusedByPeerError(message.code, message.text);
  throw new WnError('invalid', 'an answer that doesn’t match the question');
}

function notOwner(): WnError {
  return new WnError('denied', 'that anchor accepts new workspaces only from its owners', {
    safe: 'nothing was changed',
    hint: say`if the anchor is new, give the whole address that it prints, which includes a secret; otherwise let an owner run this, or add this device (${wn('id')}) to owners in its anchor.json; without that setting, replace its owner there: ${elsewhere(wn('anchor owner', ['KEY'], { root: 'DIR' }))}`,
  });
}

/**
 * Answers a request to host a workspace with the seat that `host` returns. Refuses if `host`
 * returns null, or `freeze` false.
 */
export async function answerHostingRequest(
  { hello, rest }: Greeting,
  clock: Pick<Clock, 'after'>,
  host: (brought: HostingRequest) => Promise<Seat | null>,
  freeze: () => Promise<boolean>,
): Promise<void> {
  const cancel = clock.after(STRONG_TIMEOUT_MS, () => void rest.close());
  try {
    for await (const frame of rest.frames()) {
      const parts = asArray(decodeCanonical(frame, SYNC_UNPROVEN_FRAME_BYTES), 'workspace');
      if (parts.length === 0) {
        if (!(await freeze())) throw notAdmittedError();
        await rest.send(encodeCanonical([]));
        break;
      }
      const seat = await host(decodeRequest(parts, hello.workspace));
      if (seat === null) throw notAdmittedError();
      await rest.send(encodeCanonical([cachedFromHex(seat)]));
      break;
    }
  } catch (error) {
    await sendErrorAndClose(rest, rethrowIfBug(error));
    throw error;
  } finally {
    cancel();
    await rest.close();
  }
}

/** Throws `invalid`. */
function decodeRequest(parts: readonly Canonical[], workspace: WorkspaceId): HostingRequest {
  const [name, list, secret] = asArray(parts, 'workspace', parts.length > 2 ? 3 : 2);
  const chain = asArray(list, 'capabilities');
  const caps = chain.map((link) => {
    const [cap, sig] = asArray(link, 'capability', 2);
    const carried = decodeCap(asBytes(cap, 'capability'), asBytes(sig, 'signature', 64));
    if (!carried.known) throw new WnError('invalid', 'a capability of a newer wn');
    return carried;
  });
  const text = asText(name, 'name');
  const fits = chain.length > 0 && chain.length <= CAP_DEPTH_MAX;
  const good = caps.every((cap) => isSignedByIssuer(cap) && cap.cap.ws === workspace);
  if (!fits || !good || utf8(text).byteLength > NAME_BYTES_MAX) {
    throw new WnError('invalid', 'no right to host a workspace under');
  }
  return {
    workspace,
    name: text,
    caps,
    secret: secret === undefined ? null : asText(secret, 'secret'),
  };
}
