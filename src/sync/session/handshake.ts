/**
 * The start of a session for both roles: HELLO and HAVE. Afterwards each side knows the other
 * device and what it holds. Nothing about the workspace is sent before the peer is admitted.
 */
import { equalBytes } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { encodeMessage, type HaveMessage, type HelloMessage, type SyncMode } from './frames.js';
import {
  admitAndPickVersion,
  makeHello,
  unknownMemberError,
  type GreetingConfig,
} from './hello.js';
import {
  applyDifference,
  compareWithStore,
  vectorCovers,
  EMPTY_VECTOR,
  logKey,
  vectorHash,
  vectorOfStore,
  vectorDifference,
  differingKeys,
  sharingWith,
  withoutLogs,
  type ForkEvidence,
  type HeadsVector,
  mergeVectors,
} from './have.js';
import { HavePageAssembler, encodeHavePages, type ReceivedVectorDifference } from './havePages.js';
import { hasLostCommits } from './rollback.js';
import type { Checkpoint } from './store.js';

export interface HandshakeConfig extends GreetingConfig {
  /** The dialler's mode. The answering side follows the dialler's. */
  readonly mode: SyncMode | 'answer';
  /** The dialler's HELLO, if the peer received it before the session. */
  readonly helloSent: Uint8Array | null;
}

/** An admitted peer. */
export interface AdmittedPeer {
  readonly hello: HelloMessage;
  readonly version: number;
  /** True if this side only pulls from a peer that may be a member, and so must give it nothing. */
  readonly isUnproven: boolean;
  /** HELLO of the dialler, then of the answering side. */
  readonly greetings: readonly Uint8Array[];
  /** Null also once the session follows. */
  checkpoint: Checkpoint | null;
  /** The directions as seen from this side. */
  readonly sending: boolean;
  readonly receiving: boolean;
}

/** Result of comparing the two vectors. */
export interface VectorComparison {
  /** The vectors as exchanged, without forked logs, so that both branches are sent whole. */
  readonly ours: HeadsVector;
  readonly theirs: HeadsVector;
  readonly forks: readonly ForkEvidence[];
  /** True if everything that the peer holds is held here, too. */
  readonly allHeld: boolean;
  /** True if the peer holds less than after the last sync. */
  readonly wentBack: boolean;
}

/**
 * Returns the checkpoint of a successful session: what both sides hold now. Both compute the same
 * one, so the next session can refer to it by its hash. If the two sides don't hold the same, only
 * a newer version of the protocol is noted. Returns null if the earlier checkpoint stays.
 */
export function checkpointAfterSession(
  { ours, theirs }: VectorComparison,
  peer: AdmittedPeer,
): Checkpoint | null {
  const { version, checkpoint: known } = peer;
  const { credential } = peer.hello;
  const differ =
    (!peer.receiving && !vectorCovers(ours, theirs)) ||
    (!peer.sending && !vectorCovers(theirs, ours));
  if (differ) return known !== null && known.version < version ? { ...known, version } : null;
  const both = mergeVectors(ours, theirs);
  const same =
    known !== null &&
    known.version === version &&
    equalBytes(known.credential, credential) &&
    differingKeys(known.have, both).length === 0;
  return same ? null : { version, credential, have: both };
}

export class Handshake {
  private reader = new HavePageAssembler();
  private helloFrame: Uint8Array | null = null;
  private ours: HeadsVector = EMPTY_VECTOR;
  private asked = false;

  peer: AdmittedPeer | null = null;
  compared: VectorComparison | null = null;

  constructor(private readonly config: HandshakeConfig) {}

  private get answering(): boolean {
    return this.config.mode === 'answer';
  }

  /** Returns the dialler's first messages. The peer must know `questions` before the vector. */
  dial(mode: SyncMode, questions: readonly Uint8Array[] = []): readonly Uint8Array[] {
    const { store, helloSent } = this.config;
    const checkpoint = this.knownBefore();
    this.helloFrame = helloSent ?? encodeMessage(makeHello(this.config, mode));
    this.ours = vectorOfStore(store);
    const pages = encodeHavePages(this.ours, checkpoint?.have ?? null);
    return [...(helloSent === null ? [this.helloFrame] : []), ...questions, ...pages];
  }

  /**
   * Returns the checkpoint to assume before the peer has answered, so that commits can be sent at
   * once. Returns null if the peer lost the right that it showed last time.
   */
  assumed(): Checkpoint | null {
    // After a session with `follow`, the peer may hold far more than the checkpoint says.
    const { mode } = this.config;
    const checkpoint = mode === 'pull' || mode === 'follow' ? null : this.knownBefore();
    if (checkpoint === null) return null;
    const { store, peer } = this.config;
    return store.admit(peer, checkpoint.credential).ok ? checkpoint : null;
  }

  private knownBefore(): Checkpoint | null {
    const device = this.config.peer ?? this.config.expected ?? this.config.likely;
    return device === null ? null : this.config.store.checkpoint(device);
  }

  /** Admits the peer, or throws a refusal. The answering side returns its HELLO. */
  greet(hello: HelloMessage, frame: Uint8Array): readonly Uint8Array[] {
    let isUnproven = false;
    const version = admitAndPickVersion(this.config, hello, () => {
      if (this.config.mode !== 'pull') throw unknownMemberError();
      isUnproven = true;
    });
    const { answering } = this;
    if (!answering && hello.mode !== this.config.mode) {
      throw new WnError('invalid', 'an answer that doesn’t match the question');
    }
    const own = this.helloFrame ?? encodeMessage(makeHello(this.config, hello.mode));
    const [pushes, pulls] = [hello.mode !== 'pull', hello.mode !== 'push'];
    this.peer = {
      hello,
      version,
      isUnproven,
      greetings: answering ? [frame, own] : [own, frame],
      checkpoint: this.config.store.checkpoint(hello.device),
      sending: answering ? pulls : pushes,
      receiving: answering ? pushes : pulls,
    };
    return answering ? [own] : [];
  }

  /** Returns the whole vector, for a peer that doesn't know the basis. */
  fullVectorFrames(): readonly Uint8Array[] {
    if (this.answering || this.compared !== null || this.asked) {
      throw new WnError('invalid', 'a question out of turn');
    }
    this.asked = true;
    return encodeHavePages(this.ours, null);
  }

  /**
   * Handles a page of the peer's vector and returns the answer. After the last page, `compared` is
   * set.
   */
  have(peer: AdmittedPeer, page: HaveMessage): readonly Uint8Array[] {
    if (this.compared !== null) throw new WnError('invalid', 'a second vector');
    const received = this.reader.add(page);
    if (received === null) return [];
    const basis = this.basisOf(peer, received);
    if (basis !== null) return this.compare(peer, applyDifference(basis, received.delta));
    if (!this.answering || this.asked) {
      throw new WnError('invalid', 'a basis that was never agreed on');
    }
    this.asked = true;
    this.reader = new HavePageAssembler();
    return [encodeMessage({ type: 'ask' })];
  }

  /** Drops the vectors, which a session that follows for days would otherwise keep in memory. */
  forgetVectors(): void {
    this.ours = EMPTY_VECTOR;
    this.compared &&= { ...this.compared, ours: EMPTY_VECTOR, theirs: EMPTY_VECTOR };
    if (this.peer !== null) this.peer.checkpoint = null;
  }

  /** Returns the vector that the peer's difference refers to; null if it is unknown. */
  private basisOf(peer: AdmittedPeer, received: ReceivedVectorDifference): HeadsVector | null {
    if (received.basis === null) return EMPTY_VECTOR;
    const vector = this.answering ? (peer.checkpoint?.have ?? EMPTY_VECTOR) : this.ours;
    return equalBytes(vectorHash(vector), received.basis) ? vector : null;
  }

  private compare(peer: AdmittedPeer, decoded: HeadsVector): readonly Uint8Array[] {
    const { store } = this.config;
    const own = this.answering ? vectorOfStore(store) : this.ours;
    const received = sharingWith(decoded, own);
    const { forks, allHeld } = compareWithStore(store, vectorDifference(received, own));
    const forked = new Set(forks.map(logKey));
    if (this.answering) this.ours = withoutLogs(own, forked);
    const wentBack =
      peer.checkpoint !== null && hasLostCommits(store, own, decoded, peer.checkpoint);
    const theirs = withoutLogs(received, forked);
    this.compared = { ours: this.ours, theirs, forks, allHeld, wentBack };
    return this.answering ? encodeHavePages(this.ours, received) : [];
  }
}
