/** The calls of `wn deploy --ticket`. An anchor remembers nothing between them, so another one can go on. */
import { ENCODED_CAP_CODEC } from '../../caps/cap.js';
import {
  bytes,
  enumByIndex,
  flag,
  hex,
  list,
  nullable,
  record,
  text,
  uint,
  union,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { NODE_TYPES } from '../../core/model/op.js';
import { TAG_STATE_CODEC } from '../../repo/tags/api.js';
import type { ExactFiles } from '../../tree/commit/exactFiles.js';
import {
  COMMIT_PLACE,
  COMMIT_RUN,
  JSON_OBJECT,
  PATH,
  SERVER_WATCH,
  TAG,
  TEXTS,
  TOKEN,
  NOTHING,
} from './callParts.js';

/** An anchor's answer for what the job couldn't check, or the anchor can't plan. The message says why. */
export const NEEDS_COPY_REASON = 'needs_copy';

export function onlyInCopy(why: string): WnError {
  return new WnError('usage', why, { details: { reason: NEEDS_COPY_REASON } });
}

const NAME = text('name of a build');
const COMMIT = hex('commit');
const HASHES = list('chunks', hex('chunk'));

const RUN = {
  run: text('run'),
  tags: list('tags', TAG, Infinity, 1),
  /** The values of `-C`, `--ticket` and `--as`, for the commands in hints. */
  directory: nullable(PATH),
  ticket: nullable(text('place of the ticket')),
  as: nullable(text('name')),
};

export type RunOfJob = { readonly [Key in keyof typeof RUN]: Decoded<(typeof RUN)[Key]> };

const FILES = list(
  'files',
  record('file', {
    ...{ path: PATH, type: enumByIndex('type of a file', NODE_TYPES) },
    ...{ hash: nullable(hex('hash')), isExecutable: flag, isPrivate: flag },
  }),
);

const LISTING: Codec<ExactFiles> = {
  encode: (files) =>
    FILES.encode(Array.from(files, ([path, file]) => ({ ...file, path, hash: file.hash || null }))),
  decode: (value) =>
    new Map(
      FILES.decode(value).map(({ path, hash, ...file }) => [path, { ...file, hash: hash ?? '' }]),
    ),
};

const NOTES = list('notes', record('note', { text: text('text'), isWarning: flag }));

const MOVES = list(
  'moves',
  record('move', {
    ...{ tag: TAG, state: TAG_STATE_CODEC },
    ...{ message: text('message'), report: text('report') },
  }),
);

const SIGNED_MOVE = record('signed move', {
  /** The move's commit, and the later ones of its log up to one with a signature. */
  ...{ device: hex('device'), ...COMMIT_RUN },
  /** The chain of the capability with `execute`. */
  caps: list('capabilities', ENCODED_CAP_CODEC),
  isNewest: flag,
  /** For a newest move that the group has decided. */
  receipt: nullable(text('receipt')),
});
export type SignedMove = Decoded<typeof SIGNED_MOVE>;

const EVIDENCE = record('evidence', {
  moves: list('moves', SIGNED_MOVE),
  listings: list('listings', LISTING),
});
export type SentEvidence = Decoded<typeof EVIDENCE>;

/** In the ops, a number stands for the content of that file of the job's listing. */
const PLANNED_COMMIT = record('planned commit', {
  ...{ place: COMMIT_PLACE, message: text('message'), groups: list('groups', bytes('group')) },
  /** Has the hashes of all other contents. */
  evidence: EVIDENCE,
});
export type PlannedCommit = Decoded<typeof PLANNED_COMMIT>;

const FOLDER_RETURN = record('folder to return', {
  ...{ build: NAME, folder: PATH, keeps: TEXTS, shipped: nullable(COMMIT), good: COMMIT },
});

export const DEPLOY_CALLS = {
  /** `token` is a claim that must be in force. */
  planTurn: [
    record('planTurn', { ...RUN, token: nullable(TOKEN) }),
    record('turn', {
      /** True if that claim gives the job its turn. */
      isOwn: flag,
      /** False if the lock file is missing, or a job has the claim on a former one. */
      hasLockFile: flag,
      /** Says who has the claim. */
      waiting: nullable(text('text')),
      hasServers: flag,
    }),
  ],
  surveyTags: [
    record('surveyTags', { ...RUN, known: TEXTS, gathers: flag }),
    list(
      'tags',
      record('tag', {
        ...{ name: TAG, commit: nullable(text('commit')), decidedAt: uint('index') },
        ...{ state: nullable(text('state')), build: nullable(NAME), run: nullable(text('run')) },
        ...{ isUnfinished: flag, movedText: text('text') },
      }),
    ),
  ],
  /** Plans from the start, and stops at the first write that the job hasn't made yet. */
  planRelease: [
    record('planRelease', {
      ...{ ...RUN, name: NAME, takesOver: TEXTS, assets: TEXTS, promoted: nullable(PATH) },
      build: nullable(
        record('build', {
          ...{ dir: PATH, folder: PATH, files: LISTING, ignoresCase: flag },
          rules: list('rules', record('rules', { path: PATH, text: text('rules') })),
        }),
      ),
      isCommitted: flag,
      /** The commits that have added kept assets. */
      interims: list('commits', COMMIT),
    }),
    record('plan of a release', {
      ...{ notes: NOTES, keeps: TEXTS },
      next: union('step', 'step', {
        build: { commit: nullable(PLANNED_COMMIT), notes: NOTES, roomBytes: uint('room') },
        /** The job adds a commit that deletes these files again. */
        interim: { commit: PLANNED_COMMIT },
        moves: { moves: MOVES, findings: JSON_OBJECT, evidence: EVIDENCE },
      }),
    }),
  ],
  planReturn: [
    record('planReturn', {
      ...RUN,
      order: union('return', 'reason', {
        leftovers: { replaced: nullable(PATH) },
        failure: { name: NAME, moved: TEXTS, folder: nullable(PATH), keeps: TEXTS },
        undo: { name: NAME, folder: nullable(PATH) },
      }),
    }),
    nullable(
      record('plan of a return', {
        ...{ moves: MOVES, folders: list('folders', FOLDER_RETURN), notes: NOTES },
        ...{ findings: JSON_OBJECT, awaited: TEXTS, evidence: EVIDENCE },
      }),
    ),
  ],
  planFolderReturn: [
    record('planFolderReturn', { ...RUN, folder: FOLDER_RETURN, own: LISTING }),
    record('plan of a folder', { commit: nullable(PLANNED_COMMIT), notes: NOTES }),
  ],
  /** Stores the chunks, and names the next ones that a folder lacks. None once a majority has them all. */
  putChunks: [
    record('putChunks', {
      ...{ folder: PATH, keeps: TEXTS },
      chunks: list(
        'chunks',
        record('chunk', { hash: hex('chunk'), bytes: bytes('chunk'), isForm: flag }),
      ),
    }),
    HASHES,
  ],
  /** Fails unless the anchor has room for those of the chunks that it lacks. */
  checkRoom: [list('chunks', record('chunk', { hash: hex('chunk'), size: uint('size') })), NOTHING],
  /** Like `watchServers`, but a server fails if it keeps a changed file. */
  watchRelease: [record('watchRelease', SERVER_WATCH), JSON_OBJECT],
} as const;
