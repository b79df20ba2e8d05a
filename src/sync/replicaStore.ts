/**
 * Adapts a replica for sync sessions. The credential is the device's capability with its chain, so
 * that even a peer that has never heard of the device can check it.
 */
import { asArray, asBytes, decodeCanonical, encodeCanonical } from '../core/encoding/canonical.js';
import { RIGHT_BITS, hasRights } from '../caps/acts.js';
import {
  leafOf,
  withExtraCaps,
  type CapLookup,
  type CapChain,
  type CapChainResult,
} from '../caps/attenuate.js';
import { decodeCap, encodeCap, type Cap, type ReceivedCap, type SignedCap } from '../caps/cap.js';
import { isRecoveryProof, verifyRecoveryProof } from '../caps/recoveryProof.js';
import { authorizeSession } from '../caps/verdict.js';
import { orNull, unlessDamaged } from '../core/errors.js';
import { logId, showDevice, type DeviceId, type Epoch } from '../core/model/ids.js';
import { CAP_DEPTH_MAX, SYNC_CREDENTIAL_BYTES_MAX } from '../core/limits.js';
import {
  checkOwnSignature,
  chunkPlanOf,
  finishPurges,
  hasUnfinishedPurges,
  headsBeforeDamage,
  ingestAndHeal,
  PurgeFilter,
  similarChunksHere,
  takeChunksAndHeal,
} from '../repo/upkeep/api.js';
import { erasureStateOf, isOrderLog, type ErasureState } from '../repo/purge/api.js';
import { chunkHashesForPeer, referencedChunks } from '../repo/chunksForPeer.js';
import { advertisedLogHeads, runsMissingFromPeer, runsWithWaitingCommits } from '../repo/runs.js';
import { vectorEntries, type HeadsVector } from './session/have.js';
import { isWithinValidityPeriod } from '../repo/rights/api.js';
import type { Replica } from '../repo/replica.js';
import type { LogKey } from '../repo/log/api.js';
import { offerOf } from './replicaOffer.js';
import type { CheckpointStore } from './checkpointStore.js';
import type {
  AdmissionVerdict,
  BundleSource,
  Checkpoint,
  Chunk,
  AdvertisedLogHead,
  IngestResult,
  CommitRun,
  StrongLogStore,
  SyncStore,
} from './session/store.js';
import {
  BAD_SIGNATURE,
  isAfterIncomplete,
  type RejectedRun,
  type RunWithEndTime,
} from '../repo/history/api.js';
import { repositoryFormat } from '../repo/config/api.js';
import type { ForkRepair } from '../repo/forkRepair.js';
import type { KnownDamage } from '../repo/damage/record.js';
import type { Deflate } from '../core/ports.js';
import { formForPeer } from '../repo/blobs/api.js';
import { omitsFolders } from '../repo/omittedFolders.js';

/** About 9 MB. */
const CHUNKS_PER_STEP = 64;

export class ReplicaStore implements SyncStore, BundleSource {
  private chunksReceived = 0;
  private bytesReceived = 0;
  private expected: readonly AdvertisedLogHead[] = [];
  private strongExchange: StrongLogStore | undefined;

  constructor(
    protected readonly replica: Replica,
    /** Missing for bundles, which have no peer. */
    private readonly checkpoints?: CheckpointStore,
  ) {}

  get workspace(): string {
    return this.replica.ws;
  }

  get device(): DeviceId {
    return this.replica.device;
  }

  get deflate(): Deflate {
    return this.replica.ports.deflate;
  }

  get keepsAllVersions(): boolean {
    return this.replica.ports.isBare === true;
  }

  get omitsFolders(): boolean {
    return omitsFolders(this.replica.config);
  }

  /** Returns the same object each time. */
  get strong(): StrongLogStore | undefined {
    return (this.strongExchange ??= this.exchangeStrong());
  }

  private exchangeStrong(): StrongLogStore | undefined {
    const { replica } = this;
    const { strongRecords: records } = replica.ports;
    if (records === undefined) return undefined;
    const forks = records.forks(replica);
    return {
      prepare: () => (replica.strong.index === 0 ? undefined : replica.ledger?.prepare()),
      forks: { ...forks, take: (...branches) => this.inTurn(() => forks.take(...branches)) },
      // Leaves out what the ledger has lost, so that the peer sends it again.
      index: () =>
        replica.authority.genesis() === null
          ? null
          : Math.min(replica.strong.index, replica.ledger?.heldUpTo ?? Infinity),
      successions: () => replica.strong.successions,
      storage: () => replica.strong.storage,
      format: () => repositoryFormat(replica.ports.storage),
      read: (...range) => records.read(replica, ...range),
      take: (...batch) => this.inTurn(() => records.take(replica, ...batch)),
    };
  }

  /** Runs a write. Shared replicas override this to take turns. */
  protected inTurn<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  /** Carries out the purges here. Returns what erases them in a storage, or null if there are none. */
  async purgeFilter(): Promise<PurgeFilter | null> {
    const { replica } = this;
    if (hasUnfinishedPurges(replica)) await this.inTurn(() => finishPurges(replica));
    // Without all commits, the filter can't tell which chunks other files use.
    if (replica.purges.isEmpty || replica.purges.isDue('logs') || this.knownDamage.lacksCommits)
      return null;
    return new PurgeFilter(replica, (work) => this.inTurn(() => replica.transact(work)));
  }

  erasureState(): ErasureState {
    return erasureStateOf(this.replica);
  }

  get forks(): ForkRepair {
    return this.replica.forks;
  }

  get knownDamage(): KnownDamage {
    return this.replica.knownDamage;
  }

  checkRefused(refused: readonly RejectedRun[]): void {
    for (const { why, commits } of refused) {
      if (why === BAD_SIGNATURE && commits !== undefined)
        checkOwnSignature(this.replica, logId(commits.dev, commits.epoch), commits.to);
    }
  }

  have(): readonly AdvertisedLogHead[] {
    const heads = headsBeforeDamage(this.replica, advertisedLogHeads(this.replica.history));
    return heads.filter((log) => !this.forks.wantsWhole(log));
  }

  headsAt(dev: DeviceId, epoch: Epoch, seq: number): readonly string[] {
    const { history, purges } = this.replica;
    if (isOrderLog({ dev }))
      return purges.all.flatMap(({ id }) => (seq === 0 && id.startsWith(epoch) ? [id] : []));
    const log = logId(dev, epoch);
    const newest = history.log(log)?.stored;
    const id = newest?.seq === seq ? newest.id : history.record({ log, seq })?.id;
    return !id || isAfterIncomplete(history, { log, seq }) ? [] : [id];
  }

  since(
    theirs: readonly AdvertisedLogHead[],
    stopsAtDamage = false,
    among?: readonly LogKey[],
  ): Iterable<RunWithEndTime> {
    if (among !== undefined) return offerOf(this.replica).runsBeyond(theirs, among);
    return runsMissingFromPeer(this.replica, theirs, stopsAtDamage);
  }

  sinceWithWaiting(theirs: HeadsVector): Iterable<CommitRun> | null {
    const { replica } = this;
    return replica.intake.entryWait.isOn
      ? runsWithWaitingCommits(replica, vectorEntries(theirs))
      : null;
  }

  ingest(runs: readonly CommitRun[]): Promise<IngestResult> {
    return ingestAndHeal(this.replica, runs, this.expected);
  }

  expect(theirs: readonly AdvertisedLogHead[]): void {
    this.expected = theirs;
    // Lets the plan see what was missing before the peer's commits, which is usually nothing.
    chunkPlanOf(this.replica);
  }

  blobsWanted(limit: number): readonly string[] {
    return this.replica.wanted.list(limit);
  }

  blobsThatFit(limit: number): readonly string[] | null {
    return chunkPlanOf(this.replica)?.accepted(limit) ?? null;
  }

  declinedBlobs(): ReturnType<NonNullable<SyncStore['declinedBlobs']>> {
    return chunkPlanOf(this.replica)?.declined ?? null;
  }

  pendingCommits(): number {
    return this.replica.view.waiting().pending;
  }

  firstPending(): readonly AdvertisedLogHead[] {
    const { history, intake } = this.replica;
    return intake.waitingLogs().flatMap((log) => {
      const { dev, epoch, folded } = history.log(log)!;
      const head = history.record({ log, seq: folded + 1 })?.id;
      return head === undefined ? [] : { dev, epoch, seq: folded + 1, head };
    });
  }

  countFoldedFrom({ dev, epoch, seq, head }: AdvertisedLogHead): number {
    const folded = this.replica.history.log(logId(dev, epoch))?.folded ?? -1;
    if (folded < seq) return 0;
    return this.headsAt(dev, epoch, seq).some((id) => id.startsWith(head)) ? folded - seq + 1 : 0;
  }

  smallBlobsWanted(): readonly string[] {
    return this.replica.wanted.listSmall();
  }

  isAnchor(peer: DeviceId): boolean {
    const { knownAnchors = [] } = this.replica.config;
    return knownAnchors.some((url) => url.includes(showDevice(peer).replace('did:key:', '')));
  }

  readBlob(hash: string, buffer?: Uint8Array): Uint8Array | null {
    const bytes = this.replica.blobs.read(hash, buffer);
    this.replica.progress.countChunkBytes?.(bytes?.byteLength ?? 0);
    return bytes;
  }

  readForm(hash: string, bases: ReadonlySet<string> | null): Uint8Array | null {
    const form = formForPeer(this.replica.blobs, hash, bases);
    if (form !== null) this.replica.progress.countChunkBytes?.(form.byteLength);
    return form;
  }

  deltasOfBlob(hash: string): number {
    return this.replica.blobs.deltasOf(hash) ?? 0;
  }

  similarBlobs(wanted: ReadonlySet<string>): readonly string[] {
    return unlessDamaged(() => similarChunksHere(this.replica, wanted)) ?? [];
  }

  blobsSince(theirs: readonly AdvertisedLogHead[], strongAfter = 0): AsyncIterable<string> {
    return this.inSteps(chunkHashesForPeer(this.replica, theirs, strongAfter));
  }

  async *blobsNamedSince(
    theirs: readonly AdvertisedLogHead[],
    strongAfter = 0,
  ): AsyncIterable<{ readonly hash: string; readonly path: string | null }> {
    const chunks = this.inSteps(referencedChunks(this.replica, theirs, strongAfter));
    for await (const { hash, node } of chunks) yield { hash, path: this.replica.view.pathOf(node) };
  }

  /** The caller reads and sends each chunk before it asks for the next. */
  private async *inSteps<Chunk>(chunks: AsyncIterable<Chunk>): AsyncIterable<Chunk> {
    let count = 0;
    for await (const chunk of chunks) {
      if (++count % CHUNKS_PER_STEP === 0)
        await this.replica.progress.step('sending chunks', count);
      yield chunk;
    }
  }

  holdsBlob(hash: string): boolean {
    return this.replica.blobs.holds(hash);
  }

  async writeBlobs(chunks: readonly Chunk[]): Promise<number> {
    const refused = await takeChunksAndHeal(this.replica, chunks);
    const stepsBefore = Math.floor(this.chunksReceived / CHUNKS_PER_STEP);
    this.chunksReceived += chunks.length;
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.bytes.byteLength, 0);
    this.bytesReceived += bytes;
    this.replica.progress.countChunkBytes?.(bytes);
    this.replica.progress.showBytes?.('receiving files:', this.bytesReceived);
    if (Math.floor(this.chunksReceived / CHUNKS_PER_STEP) > stepsBefore)
      await this.replica.progress.step('receiving chunks', this.chunksReceived);
    return refused;
  }

  credential(): Uint8Array {
    return encodeCanonical(this.chain().map(({ cap, sig }) => [encodeCap(cap), sig]));
  }

  /**
   * Returns the capability chain to show to peers. Prefers the newest valid chain, since a peer may
   * already know that an older one was revoked.
   */
  private chain(): readonly SignedCap[] {
    const { authority, device, author, ports } = this.replica;
    const proof = author.joining?.caps.find(({ cap }) => isRecoveryProof(cap));
    const nowMs = ports.clock.wallMs();
    const holds = (chain: CapChain): boolean => isWithinValidityPeriod(leafOf(chain), nowMs);
    const newestOf = (chains: readonly CapChain[]): CapChain | undefined =>
      chains.findLast((chain) => holds(chain) && mayRead(leafOf(chain).cap)) ?? chains.at(-1);
    const { caps } = authority.deviceOf(device);
    const all = caps.map((id) => authority.chainOf(id)).filter((chain) => chain !== null);
    const valid = all.filter((chain) => holds(chain) && !authority.isRevoked(chain, null));
    if (proof !== undefined && valid.length === 0) return [proof];
    // Without a valid chain, shows an ended one: a peer that doesn't know of the end still admits
    // this device, and learns of the end in that sync.
    // A removed device that comes back with an invitation or a secret may not know yet that its right has ended.
    const invited = author.given?.caps.some(
      ({ id, cap }) => cap.isMember && !authority.roster.enrolment(id),
    )
      ? author.given.caps
      : undefined;
    const chain = invited ?? newestOf(valid) ?? author.given?.caps ?? newestOf(all) ?? [];
    const room = CAP_DEPTH_MAX + 1 - chain.length;
    return chain[0] === undefined ? [] : [...authority.roster.linksAbove(chain[0], room), ...chain];
  }

  admit(device: DeviceId | null, credential: Uint8Array): AdmissionVerdict {
    const { authority, ports } = this.replica;
    // The capability that the peer shows may have ended, while a newer one is known only here.
    const known = device && authority.actingCap(device, ports.clock.wallMs(), mayRead);
    if (known && mayRead(known.cap)) return { ok: true };
    const view = authority.genesis() === null ? this.viewUnfilled() : authority;
    if (view === null && shownCaps(credential) !== null) return { ok: true };
    const admitted = view && this.verifyCredential(device, credential, view);
    if (admitted === null) return { ok: false, why: 'no capability was shown' };
    if (admitted.ok) return { ok: true };
    if (this.provesRecoveryKey(device, credential)) return { ok: true };
    return { ok: false, why: admitted.detail, mayBeMember: this.mayBeMember(credential) };
  }

  private provesRecoveryKey(device: DeviceId | null, credential: Uint8Array): boolean {
    const { authority, ws, ports } = this.replica;
    const { leaf } = shownCaps(credential)!;
    const terms = { ws, device: device ?? leaf.cap.aud, nowMs: ports.clock.wallMs() };
    return verifyRecoveryProof(leaf, authority.recoveryKey, terms);
  }

  protected mayBeMember(credential: Uint8Array): boolean {
    const { authority, author } = this.replica;
    const { all, leaf } = shownCaps(credential)!;
    const { roster } = authority;
    // The root of a member's ticket is its maker, so an empty copy can place nobody else.
    const own = authority.genesis() === null ? (author.joining?.caps ?? []) : [];
    const isUnknown = ({ id, cap }: SignedCap): boolean =>
      cap.isMember === true && !roster.enrolment(id);
    const hasEnded = roster.key(leaf.cap.aud)?.endedMs != null;
    return !hasEnded && [...all.filter((one) => one.known), ...own].some(isUnknown);
  }

  /** Checks the chain that a peer shows against `view`. Null if the peer shows none. */
  protected verifyCredential(
    device: DeviceId | null,
    credential: Uint8Array,
    view: CapLookup,
  ): CapChainResult | null {
    const { authority, ports } = this.replica;
    const shown = shownCaps(credential);
    if (shown === null) return null;
    return authorizeSession(
      device ?? shown.leaf.cap.aud,
      shown.leaf.id,
      {
        ...withExtraCaps(view, shown.all),
        isRevoked: (chain, at) => authority.isRevoked(chain, at),
      },
      ports.clock.wallMs(),
    );
  }

  /**
   * Returns the capabilities by which to check peers while this copy has no genesis commit. With
   * null, any peer that shows a capability is admitted: a new clone trusts the peer that it
   * dialled.
   */
  protected viewUnfilled(): CapLookup | null {
    return null;
  }

  checkpoint(peer: DeviceId): Checkpoint | null {
    return this.checkpoints?.get(peer) ?? null;
  }

  remember(peer: DeviceId, checkpoint: Checkpoint): void {
    this.checkpoints?.put(peer, checkpoint);
  }
}

function mayRead({ act }: Cap): boolean {
  return hasRights(act, RIGHT_BITS.read);
}

export function shownCaps(
  credential: Uint8Array,
): { readonly all: readonly ReceivedCap[]; readonly leaf: SignedCap } | null {
  const all = orNull(() => readCredential(credential)) ?? [];
  const leaf = all.at(-1);
  return leaf?.known === true ? { all, leaf } : null;
}

function readCredential(bytes: Uint8Array): readonly ReceivedCap[] | null {
  const chain = asArray(decodeCanonical(bytes, SYNC_CREDENTIAL_BYTES_MAX), 'credential');
  if (chain.length > CAP_DEPTH_MAX + 1) return null;
  return chain.map((link) => {
    const [cap, sig] = asArray(link, 'capability', 2);
    const signature = sig instanceof Uint8Array ? sig : new Uint8Array(64);
    return decodeCap(asBytes(cap, 'capability'), signature);
  });
}
