/**
 * A workspace that people look at while it changes. It commits the files that they save, exchanges
 * changes with remotes, and tells listeners what happened, whoever did it.
 */
import { showId } from '../../core/model/ids.js';
import {
  SAVES_LOOK_MS,
  SAVES_SHARE,
  SAVES_UNWATCHED_MS,
  WATCH_GROUP_MS,
  WATCH_LOOK_MS,
} from '../../core/limits.js';
import type { WnError } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import type { FolderWatch } from '../../node/workDir/folderWatch.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import { isUnder } from '../../tree/paths/names.js';
import { lastPath } from '../../tree/paths/lastPath.js';
import { BackgroundSync } from '../../app/live/backgroundSync.js';
import { SharedWorkspace } from '../../app/live/sharedWorkspace.js';
import { commitOnBranch } from '../../app/remotes/gitBranch.js';
import { sendRest } from '../../app/remotes/catchUp.js';
import type { SharedReplica } from '../../sync/shared.js';
import { eventsSince, hasNewRights, positionNow, type Position } from '../../app/live/changes.js';
import type { Context } from '../../app/workspace/context.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { CardLines } from './cardLines.js';
import type { News } from './types.js';

/** The time for sending the last changes after Ctrl-C. */
const LEAVE_MS = 1_000;

type Listener = (news: News) => void;

/** A device that works in a live workspace: this machine's own, or a guest. */
export interface BoardSession {
  readonly context: Context;
  readonly repository: Repository;
  readonly place: SharedWorkspace;
  /** The cards made here, by the idempotency key `once`, since a browser may repeat a request. */
  readonly made: Map<string, Promise<string>>;
  readonly lines: CardLines;
  /** False once its rights have ended. */
  readonly isAdmitted: boolean;
  /** Returns a function that removes the listener. */
  listen(listener: Listener): () => void;
}

export class LiveWorkspace implements BoardSession {
  readonly place: SharedWorkspace;
  readonly made = new Map<string, Promise<string>>();
  readonly lines: CardLines;
  private readonly listeners = new Set<Listener>();
  private readonly watch: FolderWatch;
  /** Null for an anchor, to which others connect. */
  private readonly syncing: BackgroundSync | null;
  private readonly hasFiles: boolean;
  private position: Position;
  private hasNews = false;
  private hasSaves = true;
  private nextLookMs = -Infinity;
  private nextAskMs = -Infinity;
  private fault = '';

  constructor(
    readonly context: Context,
    readonly repository: Repository,
    /** Receives problems that the user should hear of. */
    private readonly note: (text: string) => Promise<void>,
    /** Set on an anchor, which has no files to commit. */
    hosted?: SharedReplica,
  ) {
    this.place = new SharedWorkspace(context, repository, { shared: hosted });
    this.hasFiles = hosted === undefined;
    this.syncing = hosted === undefined ? new BackgroundSync(this.place, note) : null;
    this.position = positionNow(repository.replica);
    this.lines = new CardLines(repository.replica);
    this.watch = context.watchFolders(repository.location.root, () => (this.hasSaves = true));
    this.place.shared.listen(() => (this.hasNews = true));
  }

  /** People can always read their own files. */
  readonly isAdmitted = true;

  listen(listener: Listener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Runs until `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.context;
    this.followFolders();
    this.syncing?.begin();
    while (!signal.aborted) {
      if (this.hasFiles) {
        await this.commitSaved();
        this.askGroup();
      }
      await this.place.shared.look();
      // Decisions that `askGroup` has fetched notify no listener.
      const hasDecisions = this.repository.replica.strong.index > this.position.strong;
      if (this.hasNews || hasDecisions) await this.tellNews();
      await sleep(clock, WATCH_LOOK_MS, signal);
    }
    this.watch.close();
    if (this.syncing === null) return;
    await this.syncing.end();
    await sendRest(this.context, this.repository, this.place.shared, LEAVE_MS);
  }

  private followFolders(): void {
    if (!this.hasFiles) return;
    const folders = new Set(['']);
    for (const { path, type } of this.repository.replica.view.walk('')) {
      if (type === 'folder') folders.add(path);
    }
    this.watch.follow(folders);
  }

  /** Commits saved files, so that the board and the other devices get them. */
  private async commitSaved(): Promise<void> {
    const { clock } = this.context;
    const startMs = clock.monotonicMs();
    if (!this.hasSaves && startMs < this.nextLookMs) return;
    this.hasSaves = false;
    const options = { message: null, unattended: true };
    const { repository } = this;
    const committed = await this.place
      .write(() => commitOnBranch(repository, options, () => repository.own.commit(options)))
      .catch(rethrowIfBug);
    if ('commit' in committed && committed.commit !== null) this.place.shared.announce();
    await this.tellFault('commit' in committed ? null : committed);
    const endMs = clock.monotonicMs();
    const everyMs = this.watch.isWhole ? SAVES_LOOK_MS : SAVES_UNWATCHED_MS;
    this.nextLookMs = endMs + Math.max(everyMs, SAVES_SHARE * (endMs - startMs));
  }

  /** Tells a problem once, not at each repetition. */
  private async tellFault(fault: WnError | null): Promise<void> {
    const text = fault === null ? '' : fault.message;
    if (fault !== null && text !== this.fault) {
      const { message, hint } = fault;
      this.tell({ notice: { message, ...(hint !== undefined && { hint }) } });
      await this.note(hint === undefined ? message : `${message}; ${hint}`);
    }
    this.fault = text;
  }

  /** Fetches claims that others made, while a board is open. */
  private askGroup(): void {
    const { clock } = this.context;
    if (this.listeners.size === 0 || clock.monotonicMs() < this.nextAskMs) return;
    if (this.repository.replica.strong.index === 0) return;
    this.nextAskMs = Infinity;
    void this.place.group
      .refresh(WATCH_GROUP_MS)
      .then(undefined, rethrowIfBug)
      .then(() => (this.nextAskMs = clock.monotonicMs() + WATCH_GROUP_MS));
  }

  private async tellNews(): Promise<void> {
    const { replica } = this.repository;
    this.hasNews = false;
    const before = this.position;
    const { events, people } = await this.place.shared.read(() => {
      this.position = positionNow(replica);
      return { events: eventsSince(replica, before), people: hasNewRights(replica, before) };
    });
    const cards = new Set<string>();
    let work = false;
    // A revocation can void old commits.
    let hasMoved = people;
    for (const { node, change } of await events) {
      cards.add(showId(node));
      work ||= CLAIM_EVENTS.has(change) || isUnder(lastPath(replica.view, node), [JOBS_FOLDER]);
      hasMoved ||= change !== 'modified' && !CLAIM_EVENTS.has(change);
    }
    if (hasMoved) this.followFolders();
    if (cards.size > 0) this.tell({ cards: [...cards] });
    if (work) this.tell({ work: true });
    if (people) this.tell({ people: true });
  }

  private tell(news: News): void {
    for (const listener of [...this.listeners]) listener(news);
  }
}

const CLAIM_EVENTS: ReadonlySet<string> = new Set([
  'claimed',
  'renewed',
  'released',
  'lease ended',
]);
