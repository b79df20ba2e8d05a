/**
 * One end of a session, controlled by the test. It encodes messages and computes digests, but sends
 * them in any order.
 */
import type { SecureChannel } from '../../src/core/ports.js';
import {
  blobDigestInput,
  digestWithGreetings,
  extendDigest,
  INITIAL_DIGEST,
} from '../../src/sync/session/digest.js';
import {
  decodeMessage,
  encodeMessage,
  SYNC_VERSIONS,
  type HelloMessage,
  type SyncMessage,
} from '../../src/sync/session/frames.js';

/** The sender's identity and credential. */
export type Identity = Pick<HelloMessage, 'workspace' | 'device' | 'credential'>;

export class Speaker {
  readonly heard: SyncMessage[] = [];
  /** Resolves when the other side has hung up. */
  readonly listening: Promise<void>;
  private readonly greetings: Uint8Array[] = [];
  private stream: Uint8Array = INITIAL_DIGEST;
  private heardStream: Uint8Array = INITIAL_DIGEST;
  commits = 0;

  constructor(
    readonly channel: SecureChannel,
    private readonly identity: Identity,
  ) {
    this.listening = this.listen().catch(() => undefined);
  }

  private async listen(): Promise<void> {
    for await (const frame of this.channel.frames()) {
      const message = decodeMessage(frame);
      if (message?.type === 'hello') this.greetings.push(frame);
      if (message?.type === 'runs') this.heardStream = extendDigest(this.heardStream, frame);
      if (message !== null) this.heard.push(message);
    }
  }

  /** Sends without waiting for space, since a hostile peer has its own buffers. */
  raw(frame: Uint8Array): void {
    void this.channel.send(frame).catch(() => undefined);
  }

  send(message: SyncMessage): void {
    const frame = encodeMessage(message);
    if (message.type === 'blob') {
      this.stream = extendDigest(this.stream, blobDigestInput(message.hash, message.bytes));
    } else if (['runs', 'part'].includes(message.type)) {
      this.stream = extendDigest(this.stream, frame);
    }
    if (message.type === 'runs') {
      this.commits += message.runs.reduce((sum, run) => sum + run.payloads.length, 0);
    }
    this.raw(frame);
  }

  hello(change: Partial<HelloMessage> = {}): void {
    const hello = greetingOf(this.identity, change);
    this.greetings.unshift(hello);
    this.raw(hello);
  }

  end(change: { commits?: number; digest?: Uint8Array } = {}): void {
    const digest = digestWithGreetings(this.greetings, this.stream);
    this.send({ type: 'end', commits: this.commits, satisfied: true, digest, ...change });
  }

  /** Confirms everything received, with the given changes. */
  receipt(change: { commits?: number; blobs?: number; digest?: Uint8Array } = {}): void {
    const digest = digestWithGreetings(this.greetings, this.heardStream);
    this.send({ type: 'done', commits: 1, blobs: 0, heldBack: 0, digest, ...change });
  }
}

export function greetingOf(identity: Identity, change: Partial<HelloMessage> = {}): Uint8Array {
  const { workspace, device, credential } = identity;
  return encodeMessage({
    type: 'hello',
    versions: SYNC_VERSIONS,
    workspace,
    device,
    mode: 'sync',
    credential,
    nonce: new Uint8Array(16),
    ...change,
  });
}
