/**
 * What a copy does when a revocation makes work void that is in its files. It commits its own work
 * again if another right allows that, as after a demotion. It repairs texts that were edited on
 * top of void work. It records what leaves the files or may return, so that the user hears of it.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import type { LogId } from '../../core/model/ids.js';
import { commitsInRange } from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { checkSignerOwnsCopy, type Revocations } from '../../repo/rights/api.js';
import { mayComeBack, type RevokedChange } from '../../repo/upkeep/api.js';
import type { TreeState } from '../snapshot/state.js';
import type { MaterialiseResult } from '../write/materialise.js';
import { planAdoption } from './adopt.js';
import { quarantineOf } from './adoptions.js';
import type { NewRevocations } from './lateEdits.js';
import type { TextRepair } from './mixedTexts.js';
import { addTakenOut } from './takenOut.js';

const PATH = 'tree/revocations';

interface Handled {
  /** The revocations whose effect is in the files. */
  readonly seen: readonly string[];
  /**
   * For each log, the first change that its copy hasn't tried to commit again. Only a process with
   * the device's key can do that, and others write the files, too.
   */
  readonly due: Readonly<Record<LogId, number>>;
}

export class VoidedWork {
  /** The texts that this has repaired, or tried to. */
  readonly repairs: TextRepair[] = [];
  onTakenOut = (): void => undefined;
  /** The revocations at the last complete run, so that most updates read nothing. */
  private checked = '';

  constructor(
    private readonly replica: Replica,
    private readonly signer: () => Promise<Signer>,
  ) {}

  /** Call it under the writer lock. Own work is back before `writeFiles` runs, so it never vanishes. */
  async around(
    state: TreeState,
    writeFiles: () => Promise<MaterialiseResult>,
  ): Promise<MaterialiseResult> {
    const { replica } = this;
    const { storage } = replica.ports;
    const revocations = replica.authority.revocations.all;
    const seen = [...new Set(revocations.map(nameOf))];
    if (seen.join() === this.checked) {
      await this.noteLateEdits(state, { revocations: [], nodes: [] });
      return writeFiles();
    }
    const before = (decodeCheckedJson(await storage.read(PATH)) as Handled | null) ?? NOTHING;
    const known = new Set(before.seen);
    const fresh = revocations.filter((one) => !known.has(nameOf(one)));
    const voided = state.entries.size === 0 ? [] : changesVoidedBy(replica, fresh);
    const due = { ...before.due };
    for (const { log, first } of voided) due[log] = Math.min(first, due[log] ?? Infinity);
    const own = replica.author.log ?? '';
    const isDone = own in due && (await this.commitAgain(own, due[own]!));
    if (isDone) delete due[own];
    const repairs = await this.repairTexts(fresh, voided);
    const unsure = new Set(repairs.flatMap(({ node, needsCheck }) => (needsCheck ? node : [])));
    const versionOf = (node: string): string => {
      const entry = state.entryOf(node);
      return entry === undefined || entry.type === 'folder' ? '' : `${entry.path} ${entry.hash}`;
    };
    const touched = voided.flatMap((change) =>
      [...nodeOpsInCommits(replica, commitsInRange(change))]
        .map(({ node, op }) => ({ change, node, op, path: state.pathOf(node) }))
        // A file that wasn't here can't have had the work, unless that was its delete.
        .filter(({ path, op }) => path !== null || op.op === 'delete')
        .map((each) => ({ ...each, version: versionOf(each.node) })),
    );
    await this.noteLateEdits(state, { revocations: fresh, nodes: touched.map(({ node }) => node) });
    const result = await writeFiles();
    // An uncommitted edit keeps void work, too, and its commit will look like any other.
    const edited = new Set([...result.merged, ...result.waiting]);
    const changed = touched.flatMap(({ change, node, path: pathBefore, version }) => {
      const path = pathBefore ?? state.pathOf(node) ?? '';
      const needsCheck = unsure.has(node) || edited.has(state.pathOf(node) ?? path);
      return needsCheck || versionOf(node) !== version ? { id: change.id, path, needsCheck } : [];
    });
    try {
      if (await addTakenOut(replica, changed)) this.onTakenOut();
      if (fresh.length > 0 || isDone) await storage.replace(PATH, encodeCheckedJson({ seen, due }));
      if (!(own in due)) this.checked = seen.join();
    } catch (error) {
      // The files are written, although the disk is full. The next update tries again.
      if (!(error instanceof WnError)) throw error;
    }
    return result;
  }

  private async noteLateEdits(state: TreeState, fresh: NewRevocations): Promise<void> {
    const { replica } = this;
    if (replica.authority.revocations.all.length === 0 || !replica.hasDirtyNodes()) return;
    const { noteLateEdits, skipLateEdits } = await import('./lateEdits.js');
    try {
      // For a new copy, no edit is news.
      if (state.entries.size === 0) await skipLateEdits(replica);
      else if (await noteLateEdits(replica, fresh)) this.onTakenOut();
    } catch (error) {
      // A full disk mustn't stop the update. The next one tries again.
      if (!(error instanceof WnError)) throw error;
    }
  }

  private async repairTexts(
    fresh: Revocations['all'],
    changes: readonly RevokedChange[],
  ): Promise<readonly TextRepair[]> {
    if (changes.length === 0) return [];
    const { replica, signer } = this;
    // Leaves out the changes that this device has just committed again.
    const waiting = new Set(quarantineOf(replica).waiting.map(({ id }) => id));
    const voided = changes.filter(({ id }) => waiting.has(id)).flatMap(commitsInRange);
    const { repairMixedTexts } = await import('./mixedTexts.js');
    const revocations = fresh.map(({ at }) => at);
    const repairs = await repairMixedTexts(replica, signer, { revocations, voided });
    for (const repair of repairs) this.repairs.push(repair);
    return repairs;
  }

  /**
   * Returns false if this process can't commit now. The log records each adoption, so no change is
   * committed twice, whenever this is stopped.
   */
  private async commitAgain(log: LogId, firstSeq: number): Promise<boolean> {
    const { replica } = this;
    if (replica.author.held.length === 0) return true;
    const quarantine = quarantineOf(replica);
    const wanted = quarantine.waiting.filter(
      (change) => change.log === log && change.first >= firstSeq && mayComeBack(replica, change),
    );
    if (wanted.length === 0) return true;
    const adoption = planAdoption(replica, quarantine, wanted);
    if (adoption.adopted.length === 0) return true;
    let key: Signer;
    try {
      key = await this.signer();
      checkSignerOwnsCopy(replica, key);
    } catch (error) {
      if (error instanceof WnError) return false;
      throw error;
    }
    try {
      const draft = await replica.author.draft(adoption.message);
      adoption.fill(draft);
      replica.author.commit(draft);
    } catch (error) {
      // A clock that is behind may be right later.
      return rethrowIfBug(error).code !== 'clock';
    }
    await replica.flush(key);
    return true;
  }
}

const NOTHING: Handled = { seen: [], due: {} };

function nameOf({ at }: Revocations['all'][number]): string {
  return `${at.log} ${at.seq}`;
}

/** Leaves out changes whose files are up to date already, as in a copy of an earlier version. */
function changesVoidedBy(
  replica: Replica,
  revocations: Revocations['all'],
): readonly RevokedChange[] {
  if (revocations.length === 0 || !replica.hasDirtyNodes()) return [];
  const firstVoid = new Map<LogId, number>();
  for (const { at } of replica.authority.revocations.concerned(revocations))
    if (!firstVoid.has(at.log)) firstVoid.set(at.log, at.seq);
  if (firstVoid.size === 0) return [];
  const dirty = new Set(replica.dirtyNodes());
  return quarantineOf(replica).waiting.filter(
    (change) =>
      change.last >= (firstVoid.get(change.log) ?? Infinity) &&
      [...nodeOpsInCommits(replica, commitsInRange(change))].some(({ node }) => dirty.has(node)),
  );
}
