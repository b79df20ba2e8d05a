/**
 * The questions that automatic commits leave for this device's user: about held changes, files that
 * were left out, and stale saves. The conflicts file and the board show them; `answers.ts` acts.
 */
import { toHex, utf8 } from '../../core/bytes.js';
import { orNull, WnError } from '../../core/errors.js';
import { sha256 } from '../../core/model/crypto.js';
import {
  isRestorable,
  listStaleSaves,
  type StaleSaveNote,
} from '../../tree/text/staleSaveNotes.js';
import { readHeldSaves, type HeldSave } from '../../tree/text/staleSave.js';
import { versionOnDisk } from '../../tree/scan/fileSecrets.js';
import { uncommittedSecret, secretCheckOf, type SecretCheck } from '../../tree/scan/secretCheck.js';
import { statOf, unlessPathFault } from '../../tree/write/onDisk.js';
import { readChangeHold, type ChangeHold } from '../workspace/heldBack.js';
import type { Repository } from '../workspace/repository.js';
import { readHoldRecord } from '../../tree/commit/holdRecord.js';
import { otherSaverOf } from '../results/staleSave.js';
import type { Replica } from '../../repo/replica.js';

/** `keep` leaves the synced files as they are. `other` syncs what the user did. */
export type QuestionAnswer = 'keep' | 'other';

/** Further files get their turn when these are decided. */
const FILES_ASKED_MAX = 50;

/** A file that an automatic commit has left out, and that the user can let in. */
export interface FileHold {
  readonly guard: 'secret' | 'size' | 'packages';
  readonly path: string;
}

export interface OpenQuestion {
  readonly key: string;
  readonly subject: ChangeHold | FileHold | HeldSave | StaleSaveNote;
  /** A path, or the reason for a held change. */
  readonly title: string;
  /** Sentences of wn's own, each with the text from users that it introduces. */
  readonly parts: readonly { readonly text: string; readonly quote?: string }[];
  readonly choices: Partial<Record<QuestionAnswer, string>>;
}

export function listQuestions(repository: Repository): readonly OpenQuestion[] {
  const { replica } = repository;
  const change = readChangeHold(replica);
  const check = secretCheckOf(repository.work);
  const files = readHoldRecord(replica.ports.storage).flatMap(({ path, reason }): FileHold | [] =>
    reason === 'secret' || reason === 'size' || reason === 'packages'
      ? { guard: reason, path }
      : [],
  );
  return [
    ...(change !== null && change.count > 0 ? [aboutChange(change)] : []),
    ...files.slice(0, FILES_ASKED_MAX).flatMap((hold) => aboutFile(repository, hold, check)),
    ...readHeldSaves(replica.ports.storage).flatMap((save) => {
      const path = replica.view.pathOf(save.node);
      return path === null || save.isPutBack ? [] : aboutSave(replica, path, save);
    }),
    ...listStaleSaves(replica).map(({ path, note }) => aboutSave(replica, path, note)),
  ];
}

export function isAboutSave({ subject }: OpenQuestion): boolean {
  return 'node' in subject;
}

/** Such a question ends for another device, too, so only an answer may end it. */
export function isShared({ subject }: OpenQuestion): boolean {
  return 'marks' in subject;
}

/** The key by which a tick in the conflicts file names its subject. */
export function keyOf(subject: unknown): string {
  return toHex(sha256(utf8(JSON.stringify(subject)))).slice(0, 12);
}

export function outdatedQuestionError(): WnError {
  return new WnError('not_found', 'the files have changed since wn asked', {
    hint: 'if the question is still there, read it and answer again',
  });
}

function aboutChange(subject: ChangeHold): OpenQuestion {
  const { guard, message, digest, examples, count } = subject;
  const more = count > examples.length ? [`… and ${count - examples.length} more`] : [];
  return {
    key: keyOf(digest),
    subject,
    title: message,
    parts: [
      {
        text: 'This may be an accident, so the other devices keep these files as they were. Your other changes sync.',
        quote: [...examples, ...more].join('\n'),
      },
    ],
    choices: {
      other: 'I meant it: change or delete them on all devices',
      // Only Git can put its branch back.
      ...(guard === 'mass' && { keep: 'Bring the files back as they were' }),
    },
  };
}

function aboutFile(
  { work }: Repository,
  subject: FileHold,
  check: SecretCheck,
): readonly OpenQuestion[] {
  const { guard, path } = subject;
  const { replica, dir } = work;
  const [entry, stat] = [replica.view.entry(path), unlessPathFault(() => statOf(dir, path))];
  if (stat === null || (entry !== null && guard === 'size')) return [];
  if (guard === 'packages') return [aboutPackages(subject)];
  // The answer lets the file in, so the question must name a secret that the size limit has held first.
  const secret =
    orNull(() => uncommittedSecret(work, versionOnDisk(dir, path, stat), check))?.looksLike ?? null;
  if (entry !== null) return secret === null ? [] : [aboutSecretEdit(subject, secret)];
  const text = [
    'It is only on this device.',
    guard === 'size' ? 'It is over the size limit for new files.' : [],
    secret === null
      ? []
      : `It looks like ${secret}. If it syncs, every member can read it, and the history keeps it.`,
  ]
    .flat()
    .join(' ');
  const choices = {
    keep: 'Leave it on this device, and add it to .wnignore',
    other: secret === null ? 'Sync it' : 'Share this secret with every member',
  };
  return [{ key: keyOf([subject, secret]), subject, title: path, parts: [{ text }], choices }];
}

function aboutPackages(subject: FileHold): OpenQuestion {
  const text =
    'It holds installed packages or caches, which each device can make again. If it syncs, the history keeps every version.';
  const choices = { keep: 'Leave it on this device, and add it to .wnignore', other: 'Sync it' };
  return { key: keyOf(subject), subject, title: subject.path, parts: [{ text }], choices };
}

/** A rule in `.wnignore` would end the file's syncing on all devices, so the question doesn't offer one. */
function aboutSecretEdit(subject: FileHold, secret: string): OpenQuestion {
  const text = `Your change looks like ${secret}, so it is only on this device. If it syncs, every member can read it, and the history keeps it. Remove the secret from the file, and your other edits sync.`;
  const choices = { other: 'Share this secret with every member' };
  return {
    key: keyOf([subject, secret]),
    subject,
    title: subject.path,
    parts: [{ text }],
    choices,
  };
}

function aboutSave(
  replica: Replica,
  title: string,
  subject: HeldSave | StaleSaveNote,
): OpenQuestion {
  const quoting = (text: string, lines: readonly string[]): OpenQuestion['parts'] =>
    lines.length === 0 ? [] : [{ text, quote: lines.join('\n') }];
  const about = { key: keyOf(subject), subject, title };
  if (subject.kind === 'held') {
    const parts = [
      {
        text: 'Your save lacks changes of another device. Your editor may have shown an old version, so the save is only on this device.',
      },
      ...quoting('It would remove this text:', subject.dropped),
      ...quoting('It would bring this old text back:', subject.revived),
    ];
    const choices = {
      keep: 'Restore the lines',
      other: 'Keep my save',
    };
    return { ...about, parts, choices };
  }
  if (subject.kind === 'dropped') {
    const savedBy = otherSaverOf(replica, subject);
    const parts = [
      savedBy === null
        ? { text: 'You saved it without changes of another device, and your version stands.' }
        : {
            text: 'It was saved without your changes, and that version stands. The save is by:',
            quote: savedBy,
          },
      ...quoting('This text is gone:', subject.dropped),
      ...quoting('This old text is back:', subject.revived ?? []),
    ];
    const restore = isRestorable(subject) && { other: 'Restore the lines' };
    const keep = savedBy === null ? 'Keep my save' : 'Keep that save';
    return { ...about, parts, choices: { ...restore, keep } };
  }
  return {
    ...about,
    parts: [
      {
        text: 'Your save lacked changes of another device. Your editor may have shown an old version, so wn has restored the lines.',
      },
      ...quoting('This text is back:', subject.added),
      ...quoting('This text is gone:', subject.removed),
    ],
    choices: { keep: 'Restore the lines (wn has done that already)', other: 'Keep my save' },
  };
}
