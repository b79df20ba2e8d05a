/**
 * `publish.link`: writes each state into a folder of its own, has the check judge that folder, and
 * then switches a symlink to it. The files come from the history, so no local edit is published.
 *
 * The link is the truth. The record in `.wn/published.json` only saves work, and keeps the reason
 * for the list of findings.
 */
import type { Stats } from 'node:fs';
import { join } from 'node:path';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { toFileError } from '../../node/disk/faults.js';
import { copyFileDurably, PublishedLink, type DraftFolder } from '../../node/disk/publishedLink.js';
import { settingOf } from '../../repo/config/api.js';
import { waitForLock } from '../../repo/lock.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { tryCatchUp } from '../../repo/openIndex.js';
import type { FoldedState } from '../../repo/past/api.js';
import { distrustText, isDistrusted } from '../../repo/trustedCommands.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { newAsideFolder } from '../../tree/write/editsInTheWay.js';
import type { Context } from './context.js';
import type { Arrivals, Exclusive, Publisher } from './arrivals.js';
import { runCheck } from './checkHook.js';
import { hasHook, type CopyWithHooks } from './runHook.js';
import {
  changedPaths,
  checkChangesAreWhole,
  fillDraft,
  hashOfFiles,
  listStateFiles,
} from './publishedFiles.js';

const RECORD = 'published.json';
const LOCK = 'published.lock';
/** A reader may have resolved the link just before a switch, and goes on opening files there. */
const KEEP_OLD_FOLDER_MS = 600_000;

type PublishProblem = Pick<WnError, 'message' | 'hint'>;

interface PublishRecord {
  /** The state that was last published or tried; see `stateKey`. */
  readonly key: string;
  /** The folder that the link led to afterwards. */
  readonly folder: string | null;
  readonly problem: PublishProblem | null;
  /** The other folders, each with the time at which wn first saw the link lead elsewhere. */
  readonly retired: Readonly<Record<string, number>>;
  readonly purges: number;
}

interface Prepared {
  readonly draft: DraftFolder;
  /** The folder that was published last. */
  readonly before: string | undefined;
  /** The changed files. If only folders have changed, those, so that the hook runs after each switch. */
  readonly paths: readonly string[];
}

export class LinkPublisher implements Publisher {
  constructor(
    private readonly context: Context,
    private readonly copy: CopyWithHooks,
    private readonly work: WorkCopy,
    private readonly arrivals: Arrivals,
  ) {}

  isOn(): boolean {
    return this.folder() !== '';
  }

  folder(): string {
    return settingOf(this.work.replica.config, 'publish.link');
  }

  get problem(): Publisher['problem'] {
    const key = this.isOn() ? this.stateKey() : null;
    if (key === null) return null;
    const record = this.readRecord();
    if (record?.key === key && record.folder === this.link.current())
      return record.problem && { ...record.problem, wasTried: true };
    const message = `${this.folder()} may not have the newest state yet`;
    return { message, hint: 'run: wn sync', wasTried: false };
  }

  async publish(exclusive: Exclusive, retries: boolean): Promise<WnError | null> {
    const { context, link } = this;
    const record = this.readRecord();
    const key = await exclusive(() => Promise.resolve(this.stateKey()));
    // The update of the files reports a tag that isn't set, and files that it waits for.
    if (key === null || this.work.awaitedKeptFiles !== null) return null;
    const isKnown = record?.key === key && record.folder === link.current();
    if (isKnown && record.problem !== null && !retries)
      return new WnError('failed', record.problem.message, { hint: record.problem.hint });
    if (isKnown && record.problem === null && this.expired(record).length === 0) return null;
    const checkMs = 1_000 * settingOf(this.work.replica.config, 'hooks.timeout');
    const timeoutMs = context.lockTimeoutMs === 0 ? 0 : context.lockTimeoutMs + checkMs;
    const unlock = await waitForLock(this.work.replica.ports, timeoutMs, LOCK);
    return this.publishLocked(link, key, exclusive).finally(unlock);
  }

  private async publishLocked(
    link: PublishedLink,
    seenKey: string,
    exclusive: Exclusive,
  ): Promise<WnError | null> {
    const { replica } = this.work;
    let key = seenKey;
    const attempt = async (): Promise<void> => {
      await link.makeRoom();
      const prepared = await exclusive(async () => {
        // With an older view than the last holder of the lock, this process would switch back.
        if (!tryCatchUp(replica)) await replica.repairIndex(this.context.lockTimeoutMs);
        key = this.stateKey() ?? '';
        return this.prepare(link);
      });
      if (prepared === null) return;
      await this.checkAndSwitch(link, prepared, exclusive).finally(() => prepared.draft.discard());
    };
    const error = await attempt().catch((error: unknown) =>
      rethrowIfBug(toFileError(error, link.folders)),
    );
    if (error?.code === 'interrupted') throw error;
    const failure =
      error === undefined ? null : notPublishedError(link, this.work.followed.name, error);
    const problem = failure && { message: failure.message, hint: failure.hint };
    const record = {
      key,
      folder: link.current(),
      problem,
      ...(await this.cleanUp(link, failure === null)),
    };
    await replica.ports.storage
      .replace(RECORD, encodeCheckedJson(record), false)
      .catch(rethrowIfBug);
    return failure;
  }

  /** Null if the link leads to these files already. */
  private prepare(link: PublishedLink): Prepared | null {
    const { replica, followed } = this.work;
    if (isDistrusted(replica.config, 'hooks.check')) {
      const { message, repair } = distrustText('hooks.check');
      throw new WnError('failed', message, { hint: repair });
    }
    const tagged = followed.name === null ? null : followed.open();
    if (tagged instanceof WnError) throw tagged;
    if (tagged === null) checkChangesAreWhole(replica);
    const state: FoldedState = tagged?.state ?? replica;
    const files = listStateFiles(state, new OmittedFolders(replica));
    const before = link.current();
    const list = before === null ? null : link.listOf(before);
    const changed = changedPaths(files, list ?? new Map());
    if (list !== null && changed.length === 0) return null;
    const draft = link.draft(showId(tagged?.id ?? hashOfFiles(files)));
    const old = { folder: link.pathOf(before ?? ''), list: list ?? new Map() };
    try {
      fillDraft(draft, state, files, old);
    } catch (error) {
      draft.discard();
      throw error;
    }
    const changedFiles = changed.filter(({ path, version }) =>
      [version, list?.get(path)?.version].some((each) => each?.startsWith('folder') === false),
    );
    const paths = (changedFiles.length > 0 ? changedFiles : changed).map(({ path }) => path);
    return { draft, before: before ?? link.names().at(-1), paths };
  }

  private async checkAndSwitch(
    link: PublishedLink,
    { draft, before, paths }: Prepared,
    exclusive: Exclusive,
  ): Promise<void> {
    const { context, copy, work } = this;
    const refusal = await runCheck(context, copy, {
      purpose: 'publish',
      folder: draft.path,
      paths,
    });
    if (refusal !== null) throw refusal;
    const changed = hasHook(copy, 'check') ? draft.changedFile() : undefined;
    if (changed !== undefined) {
      throw new WnError('failed', `${changed} was changed while hooks.check ran`, {
        hint: 'the check must not change files while WN_CHECK is publish; correct it, then run: wn sync',
      });
    }
    await draft.seal();
    // Under the writer lock, no process can run the hook between the note and the switch.
    const switchLink = async (): Promise<void> => {
      if (before !== undefined) await this.putEditsAside(link, before, link.editedIn(before));
      await this.arrivals.note(paths);
      await link.switchTo(draft.name);
    };
    await exclusive(() => work.replica.transact(switchLink, work.lockTimeoutMs));
  }

  /** Somebody may have edited a file through the link. The clean-up would delete that edit. */
  private async putEditsAside(
    link: PublishedLink,
    name: string,
    edits: ReadonlyMap<string, Stats>,
  ): Promise<void> {
    const [folder, paths] = [link.pathOf(name), [...edits.keys()]];
    if (paths.length === 0) return;
    const { replica, onAside } = this.work;
    const aside = await newAsideFolder(replica.ports.storage, this.context.clock.wallMs());
    for (const path of paths)
      await copyFileDurably(join(folder, path), join(this.copy.location.data, aside, path));
    onAside(paths, aside);
    await link.noteSaved(name, edits);
  }

  /** A service may have written into the folder after the switch. False if the folder stays. */
  private async removeFolder(link: PublishedLink, name: string): Promise<boolean> {
    // A file with another hard link lives on in a newer folder.
    const edits = new Map([...link.editedIn(name)].filter(([, { nlink }]) => nlink === 1));
    const error = await this.putEditsAside(link, name, edits).catch((error: unknown) =>
      rethrowIfBug(toFileError(error, link.folders)),
    );
    return error === undefined && link.remove(name);
  }

  /** Removes the old folders that no reader can need. After a purge, removes all old folders. */
  private async cleanUp(
    link: PublishedLink,
    isPublished: boolean,
  ): Promise<Pick<PublishRecord, 'retired' | 'purges'>> {
    const record = this.readRecord();
    const [nowMs, current] = [this.context.clock.wallMs(), link.current()];
    const old = link.names().filter((name) => name !== current);
    const retired = Object.fromEntries(old.map((name) => [name, record?.retired[name] ?? nowMs]));
    const purges = this.work.replica.purges.all.length;
    const expired = this.expired({ retired });
    const inUse = link.inUse(expired);
    const isPurged = purges > (record?.purges ?? 0);
    for (const name of isPurged ? old : expired) {
      if (!isPurged && inUse.includes(name)) retired[name] = nowMs;
      else if (await this.removeFolder(link, name)) delete retired[name];
      else retired[name] = nowMs;
    }
    // Until a switch succeeds, the current folder still has the purged file.
    return { retired, purges: isPublished ? purges : (record?.purges ?? 0) };
  }

  /** The newest of the old folders stays, and all do until the hook has reloaded the service. */
  private expired({ retired }: Pick<PublishRecord, 'retired'>): readonly string[] {
    if (this.arrivals.failure !== null) return [];
    const limitMs = this.context.clock.wallMs() - KEEP_OLD_FOLDER_MS;
    return Object.entries(retired)
      .slice(0, -1)
      .flatMap(([name, sinceMs]) => (sinceMs <= limitMs ? name : []));
  }

  /** Changes whenever the files to publish may have. Null while the followed tag isn't set. */
  private stateKey(): string | null {
    const { replica, followed } = this.work;
    const { view, strong, purges, config } = replica;
    const state =
      followed.name === null
        ? [...view.frontier(), strong.index, purges.all.length].join(' ')
        : followed.key;
    return state && JSON.stringify([this.folder(), settingOf(config, 'receive.without'), state]);
  }

  private get link(): PublishedLink {
    return new PublishedLink(this.folder());
  }

  private readRecord(): PublishRecord | null {
    const bytes = this.work.replica.ports.storage.readSync(RECORD);
    return decodeCheckedJson(bytes) as PublishRecord | null;
  }
}

function notPublishedError(
  link: PublishedLink,
  tag: string | null,
  { code, message, hint, details }: WnError,
): WnError {
  const remedy =
    tag === null
      ? 'correct the files or roll back, then run: wn sync'
      : `move the tag ${tag} to a state that passes, then run: wn sync`;
  const next = code === 'check_failed' ? remedy : [];
  const hints = [hint ?? [], next].flat();
  return new WnError(code, `${link.path} wasn’t switched: ${message}`, {
    ...(hints.length > 0 && { hint: hints.join('; ') }),
    details,
  });
}
