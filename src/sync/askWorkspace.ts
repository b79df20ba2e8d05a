/**
 * Asks which workspace is at the other end, for a member that wants another copy and knows only the
 * address. Only admitted callers get an answer. The sync that fills the copy reuses the channel, so
 * no second login is needed.
 */
import { encodeCanonical } from '../core/encoding/canonical.js';
import { WnError } from '../core/errors.js';
import type { DeviceId, WorkspaceId } from '../core/model/ids.js';
import { SYNC_UNPROVEN_FRAME_BYTES } from '../core/limits.js';
import type { SecureChannel } from '../core/ports.js';
import type { SyncClockAndRng } from './driver.js';
import {
  decodeMessage,
  ANY_WORKSPACE,
  encodeMessage,
  NONCE_BYTES,
  SYNC_VERSIONS,
} from './session/frames.js';
import { channelWithReplay } from './session/readHello.js';
import { connectionLostError, refusedByPeerError } from './session/refusal.js';

export interface DiscoveredWorkspace {
  readonly workspace: WorkspaceId;
  /** The HELLO message (mode `pull`) that was sent already. The session must not send it again. */
  readonly hello: Uint8Array;
  /** The channel for the sync session. It replays the peer's HELLO, which was read here. */
  readonly channel: SecureChannel;
}

/** Throws `denied`, `unreachable` or `invalid`, after closing the channel. */
export async function discoverWorkspace(
  channel: SecureChannel,
  device: DeviceId,
  { clock, rng }: SyncClockAndRng,
  timeoutMs: number,
): Promise<DiscoveredWorkspace> {
  const cancel = clock.after(timeoutMs, () => void channel.close());
  const hello = encodeMessage({
    type: 'hello',
    versions: SYNC_VERSIONS,
    workspace: ANY_WORKSPACE,
    device,
    mode: 'pull',
    credential: encodeCanonical([]),
    nonce: rng.bytes(NONCE_BYTES),
  });
  const frames = channel.frames()[Symbol.asyncIterator]();
  try {
    await channel.send(hello);
    const answer = await frames.next();
    if (answer.done === true) throw connectionLostError(null);
    const workspace = workspaceIn(answer.value);
    return { workspace, hello, channel: channelWithReplay(channel, [answer.value], frames) };
  } catch (error) {
    await channel.close();
    throw error;
  } finally {
    cancel();
  }
}

function workspaceIn(answer: Uint8Array): WorkspaceId {
  const message = decodeMessage(answer, SYNC_UNPROVEN_FRAME_BYTES);
  if (message?.type === 'hello') return message.workspace;
  if (message?.type === 'error') throw refusedByPeerError(message.code, message.text);
  throw new WnError('invalid', 'a message before the greeting');
}
