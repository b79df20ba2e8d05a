/**
 * Keeps parallel jobs from giving their new files one name (docs/design/runners.md). An ordinary commit
 * can't fail for that reason, so a job first has the group reserve the name. All reservations of a
 * ticket's folder are one value, from which old ones drop out. So the group's state doesn't grow.
 */
import type { StrongState } from '../../consensus/strong/state.js';
import { fieldKey } from '../../consensus/strong/worknodes.js';
import { toHex, utf8 } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { hex, list, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { orNull, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { hash } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import { say } from '../../core/phrase.js';
import { register } from '../../crdt/register.js';
import { pathKey } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import type { WorkCopyWithoutCommit } from '../../tree/commit/edit.js';
import { baseName, parentPath } from '../../tree/paths/names.js';
import { nextTaskNumber, taskFileIn } from '../../tree/tasks/newTask.js';
import type { Proposal } from '../group/requests/requests.js';
import { spellingInView } from '../../repo/spelling.js';

/** No file can have this name, so its placeholder is free. */
const PLACEHOLDER_NAME = '//new';
const FIELD_PATH: FieldPath = [ATTRIBUTE.name];
const RESERVATIONS_MAX = 512;

/** Other tasks just take the next name, so this may be far longer than a job needs. */
const TASK_RESERVED_MS = 600_000;
/** Another job with the same path waits this long for a job that has died. */
export const PATH_RESERVED_MS = 30_000;

/** Holds only hashes, so that a purge has no names to erase here. */
const RESERVATIONS = list(
  'reservations',
  record('reservation', { key: hex('key', 8), untilMs: uint('time') }),
);

type ReservationProposal = Required<Pick<Proposal, 'actions' | 'expects' | 'placeholders'>>;

/** What `taskFileIn` needs to arrive at a task's name. */
export interface TaskName {
  readonly number: number;
  /** How many of the task's possible names are taken. */
  readonly taken: number;
}

/** The worknode that holds the reservations of tickets for the folder `scope`. */
export function reservationsNode(scope: NodeId): NodeId {
  return namePlaceholderId(scope, PLACEHOLDER_NAME);
}

/** The reservations as a replica has them now. The group refuses a proposal if they have changed. */
export class NameReservations {
  private readonly index: number;
  private readonly nowMs: number;
  private readonly current: Decoded<typeof RESERVATIONS>;

  constructor(
    private readonly replica: Replica,
    private readonly scope: NodeId,
  ) {
    const { strong } = replica.view.record(reservationsNode(scope));
    const { index = 0, value = null } = strong?.fields.get(pathKey(FIELD_PATH)) ?? {};
    this.index = index;
    this.nowMs = replica.ports.clock.wallMs();
    this.current = reservationsIn(value, this.nowMs);
  }

  has(name: string): boolean {
    const wanted = keyOf(name);
    return this.current.some(({ key }) => key === wanted);
  }

  forPath(path: string): ReservationProposal {
    return this.proposalFor([path], PATH_RESERVED_MS);
  }

  /** Chooses a name and a number that no file and no other job has. Throws `usage` without a title. */
  forTask(
    work: WorkCopyWithoutCommit,
    title: string,
  ): TaskName & { readonly proposal: ReservationProposal } {
    const { replica } = this;
    let [number, taken] = [0, 0];
    const { path } = taskFileIn(work.schema(), title, {
      nextNumber: (type) => {
        number = nextTaskNumber(replica, work, type);
        while (this.has(`//${number}`)) number += 1;
        return number;
      },
      isTaken: (each) => (replica.view.entry(each) !== null || this.has(each)) && ++taken > 0,
      stored: (each) => spellingInView(replica.view, each),
    });
    const names = number === 0 ? [path] : [path, `//${number}`];
    return { number, taken, proposal: this.proposalFor(names, TASK_RESERVED_MS) };
  }

  private proposalFor(names: readonly string[], forMs: number): ReservationProposal {
    const { index, scope } = this;
    const added = names.map((name) => ({ key: keyOf(name), untilMs: this.nowMs + forMs }));
    const all = [...this.current, ...added].slice(-RESERVATIONS_MAX);
    const field = { node: reservationsNode(scope), path: FIELD_PATH };
    const value = encodeCanonical(RESERVATIONS.encode(all));
    return {
      actions: [{ action: 'set', ...field, type: register.number, value }],
      expects: [
        index === 0 ? { expect: 'unowned', ...field } : { expect: 'index', ...field, index },
      ],
      placeholders: [{ parent: scope, name: PLACEHOLDER_NAME }],
    };
  }
}

/** For a job with a summary. The group's state has only the hash of a long list, which may have any name. */
export function mayBeReserved(
  { nodes }: StrongState,
  scope: NodeId,
  path: string,
  nowMs: number,
): boolean {
  const stored = nodes.get(reservationsNode(scope))?.fields.get(fieldKey(FIELD_PATH))?.value;
  if (stored?.kept !== 'whole') return stored?.kept === 'hash';
  return reservationsIn(stored.value, nowMs).some(({ key }) => key === keyOf(path));
}

function reservationsIn(value: unknown, nowMs: number): Decoded<typeof RESERVATIONS> {
  const all =
    value instanceof Uint8Array ? orNull(() => RESERVATIONS.decode(decodeCanonical(value))) : null;
  return (all ?? []).filter(({ untilMs }) => untilMs > nowMs);
}

function keyOf(name: string): string {
  return toHex(hash('wn/reserved-name/1', utf8(name)).subarray(0, 8));
}

/** For a file that a job has just stored. Throws `partly` if another file has got the same path. */
export function requireOnlyFileAt({ view }: Replica, path: string): void {
  const isFile = view.entry(path)?.type === 'file';
  if (!isFile || view.namedIn(parentPath(path), baseName(path)).length < 2) return;
  throw new WnError('partly', `the file is stored, but somebody else has added ${path}, too`, {
    hint: say`both texts are kept, so don’t repeat the command; in a copy, see: ${elsewhere(wn('conflicts'))}`,
  });
}
