/** What `wn deploy` says in the message of a tag's move (docs/design/deploy.md). Jobs and servers read it. */
import { parseJson } from '../../core/encoding/json.js';
import type { Replica } from '../../repo/replica.js';
import { movesOfTag, type TagMove } from '../../repo/tags/api.js';

const BUILD_NAME = /^[^\p{C}]{1,100}$/u;

/** The last line of a move's message begins like this. JSON follows. */
const RECORD_MARK = 'wn-deploy: ';

interface RecordOfRun {
  /** Random digits that tell the runs of `wn deploy` apart, also those of one build. */
  readonly run: string;
  /** The last one is production. */
  readonly tags: readonly string[];
}

export interface ReleaseRecord extends RecordOfRun {
  readonly step: 'release';
  readonly build: string;
  readonly folder: string;
  /** The id of the state that an undo of this build returns to. Null for a first release. */
  readonly before: string | null;
}

interface ReturnRecord extends RecordOfRun {
  readonly step: 'return';
  /** The build to which the tag returns. Null for a state that somebody has tagged by hand. */
  readonly build: string | null;
  /** The commit of the move that first made this state good. */
  readonly origin: string;
}

interface FinishRecord extends RecordOfRun {
  readonly step: 'finish';
  readonly build: string;
}

export type MoveRecord = ReleaseRecord | ReturnRecord | FinishRecord;

export function isBuildName(name: unknown): boolean {
  return typeof name === 'string' && BUILD_NAME.test(name) && name.trim() === name;
}

export function messageWithRecord(title: string, record: MoveRecord): string {
  return `${title}\n\n${RECORD_MARK}${JSON.stringify(record)}`;
}

/** Null for a move by hand, whose message may be any text. */
export function recordOfMove(replica: Replica, move: TagMove | undefined): MoveRecord | null {
  const [message] = move ? replica.fold.groups.messagesOf(replica.history.commit(move.ref)) : [];
  const line = message?.split('\n').at(-1);
  if (line?.startsWith(RECORD_MARK) !== true) return null;
  const record = parseJson(line.slice(RECORD_MARK.length)) as MoveRecord | null;
  if (!Array.isArray(record?.tags) || !(record.build === null || isBuildName(record.build)))
    return null;
  return record.step !== 'release' || typeof record.folder === 'string' ? record : null;
}

/** The folder that the tag's newest move has released, or has taken back. Null after a move by hand. */
export function releasedFolder(replica: Replica, tag: string): string | null {
  for (const move of movesOfTag(replica, tag)) {
    const record = recordOfMove(replica, move);
    if (record?.step !== 'return') return record?.step === 'release' ? record.folder : null;
  }
  return null;
}
