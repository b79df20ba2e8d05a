/** Chooses the path of a file that is added to a note, and writes the link to it. */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { FilelessCopy } from '../../tree/commit/filelessCopy.js';
import { joinPath, parentPath, splitPath, whyUnsafePath } from '../../tree/paths/names.js';
import { LocalPaths } from '../../tree/private/localPaths.js';
import { IgnoreRules } from '../../tree/scan/ignore.js';
import { enterFolder } from '../../tree/scan/ruleFiles.js';
import type { Repository } from '../../app/workspace/repository.js';

const FOLDER = 'attachments';
const OBSIDIAN_SETTINGS = '.obsidian/app.json';
/** With four bytes for each, the name still fits into a file system's 255 bytes. */
const STEM_CHARS_MAX = 40;
const SUFFIX_CHARS = 12;
const PICTURE = /\.(avif|bmp|gif|ico|jpe?g|png|svg|webp)$/;

export interface AttachmentName {
  /** Such as `Our-plan-9f86d081884c.pdf`. */
  readonly file: string;
  /** The link's text, such as `Our plan.pdf`. */
  readonly label: string;
}

/**
 * Keeps only the letters and digits of the name that the browser gave. A suffix from the random
 * `key` makes the name unique even among devices that are offline. It also rules out names that
 * programs act on, such as `wn.yaml`.
 */
export function attachmentName(given: string, key: string): AttachmentName {
  const name = (given.split(/[/\\]/).at(-1) ?? '').normalize('NFC');
  const ending = /(\.tar)?\.[a-z\d]{1,16}$/i.exec(name)?.[0] ?? '';
  const words = name.slice(0, name.length - ending.length).match(/[\p{L}\p{M}\p{N}]+/gu);
  const stem = [...(words ?? ['file']).join(' ')].slice(0, STEM_CHARS_MAX).join('').trimEnd();
  const suffix = hash('sha256', key, 'hex').slice(0, SUFFIX_CHARS);
  return {
    file: `${stem.replaceAll(' ', '-')}-${suffix}${ending.toLowerCase()}`,
    label: stem + ending.toLowerCase(),
  };
}

/** A relative Markdown link, which Obsidian, GitHub and editors all follow. */
export function attachmentLink(note: string, path: string, { label }: AttachmentName): string {
  const target = posix
    .relative(`/${parentPath(note)}`, `/${path}`)
    .replace(/[^\p{L}\p{M}\p{N}./_-]/gu, (sign) =>
      Buffer.from(sign).toString('hex').toUpperCase().replace(/../g, '%$&'),
    );
  return `${PICTURE.test(label) ? '!' : ''}[${label}](${target})`;
}

/**
 * Takes the first folder in which this device may create files: the one that Obsidian's settings
 * name, `attachments` beside the note, or the note's own. Throws `denied`, also for an ignored path.
 */
export function attachmentPath(repository: Repository, note: ViewEntry, name: string): string {
  const { replica } = repository;
  const beside = parentPath(note.path);
  // On macOS and Windows, a second folder whose name differs only in case would get a suffix.
  const existing = replica.view.children(beside)?.find((one) => one.name.toLowerCase() === FOLDER);
  const folder = [
    obsidianFolder(replica, beside),
    existing?.path ?? joinPath(beside, FOLDER),
    beside,
  ]
    .filter((one) => one !== null)
    .find((one) => mayCreateIn(replica, one));
  if (folder === undefined) {
    throw new WnError('denied', `this device may not add files beside ${note.path}`, {
      safe: 'nothing was added',
      hint: 'ask a member for the right to create files there',
    });
  }
  const path = joinPath(folder, name);
  if (!isIgnored(repository, path)) return path;
  throw new WnError('denied', `the workspace’s ignore rules leave out ${path}`, {
    safe: 'nothing was added',
    hint: 'to sync such files, change .wnignore or .gitignore',
  });
}

/** Obsidian's `./x` starts at the note's folder, and every other value at the top of the vault. */
function obsidianFolder(replica: Replica, beside: string): string | null {
  const settings = parseJson(committedText(replica, OBSIDIAN_SETTINGS) ?? null);
  const setting = (settings as { attachmentFolderPath?: unknown } | null)?.attachmentFolderPath;
  if (typeof setting !== 'string') return null;
  const names = setting.split('/').filter((name) => name !== '' && name !== '.');
  const folder = [...(/^\.(\/|$)/.test(setting) ? splitPath(beside) : []), ...names].join('/');
  return whyUnsafePath(folder) === null ? folder : null;
}

/** Also true for a folder that is still to be made. False if a file or a link is in its way. */
function mayCreateIn(replica: Replica, folder: string): boolean {
  const { view, author, root } = replica;
  if (folder === '') return author.may(['create'], [root]);
  const entry = view.entry(folder);
  if (entry === null) return mayCreateIn(replica, parentPath(folder));
  return entry.type === 'folder' && author.may(['create'], [entry.node]);
}

/** An anchor has no files on disk, so it goes by the committed rules. */
function isIgnored({ replica, own }: Repository, path: string): boolean {
  if (!(own instanceof FilelessCopy))
    return new LocalPaths(replica.ports.storage, own.dir).has(path, false);
  let [rules, at] = [IgnoreRules.root(), ''];
  for (const name of splitPath(path)) {
    rules = enterFolder((file) => committedText(replica, file), at, rules);
    at = joinPath(at, name);
    if (rules.ignores(at, at !== path)) return true;
  }
  return false;
}

function committedText({ view }: Replica, path: string): string | undefined {
  const entry = view.entry(path);
  const content = entry?.type === 'file' ? view.content(entry.node) : null;
  if (content?.kind === 'bytes') return Buffer.from(content.bytes).toString();
  return content?.kind === 'text' ? content.text : undefined;
}
