/**
 * Judges a run from the files on each disk, and from exit codes. It imports nothing of `src`, and
 * reads no output of `wn`, so a wrong report can't hide a wrong result.
 *
 * Each save has a word of its own. An exit code of 0 promises how far that word has come.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Disk {
  readonly name: string;
  readonly folder: string;
}

/** The folder that a copy may leave out. Nobody renames it. */
export const MEDIA = 'media/';
/** Belongs to one copy, like `.wn`. */
const QUESTIONS = 'WN-CONFLICTS.md';

interface Save {
  readonly author: Disk;
  readonly path: string;
  stage: 'saved' | 'committed' | 'delivered';
}

/** The content of each file, by its path. */
function filesBelow(folder: string, skipped: readonly string[], below = ''): Map<string, string> {
  const files = new Map<string, string>();
  if (!existsSync(folder)) return files;
  for (const entry of readdirSync(join(folder, below), { withFileTypes: true })) {
    const path = below + entry.name;
    if (skipped.includes(path)) continue;
    if (entry.isFile()) files.set(path, readFileSync(join(folder, path), 'latin1'));
    if (entry.isDirectory())
      for (const file of filesBelow(folder, skipped, `${path}/`)) files.set(...file);
  }
  return files;
}

export function filesOn({ folder }: Disk): Map<string, string> {
  return filesBelow(folder, ['.wn', QUESTIONS]);
}

function wordsIn(texts: Iterable<string>): Set<string> {
  return new Set([...texts].flatMap((text) => text.match(/(Word|Secret)\d+x/g) ?? []));
}

export class Oracle {
  /** The copies that leave `MEDIA` out. */
  readonly leavingOut = new Set<Disk>();
  /** The words that nobody has deleted. */
  readonly #saves = new Map<string, Save>();
  /** The disk of each word that was saved into an ignored file. */
  readonly #secrets = new Map<string, Disk>();
  #words = 0;

  /** A word that `wn` may refuse to commit, so that no exit code promises anything about it. */
  newWord(): string {
    return `Word${++this.#words}x`;
  }

  newSave(author: Disk, path: string): string {
    const word = this.newWord();
    this.#saves.set(word, { author, path, stage: 'saved' });
    return word;
  }

  newSecret(keeper: Disk): string {
    const word = `Secret${++this.#words}x`;
    this.#secrets.set(word, keeper);
    return word;
  }

  /** Call this before a person deletes a file or folder. */
  deletes(disk: Disk, path: string): void {
    const isInside = (file: string): boolean => `${file}/`.startsWith(`${path}/`);
    const texts = [...filesOn(disk)].flatMap(([file, text]) => (isInside(file) ? text : []));
    for (const word of wordsIn(texts)) this.#saves.delete(word);
  }

  /** Call this before a revocation, which voids the work that the revoker doesn't have. */
  revokes(revoker: Disk, revoked: Disk): void {
    const kept = wordsIn(filesOn(revoker).values());
    for (const [word, { author }] of this.#saves)
      if (author === revoked && !kept.has(word)) this.#saves.delete(word);
  }

  /** Call this when a commit starts, and its result if the commit exits with 0. */
  beginCommit(disk: Disk): () => void {
    const saves = this.#savesOf(disk, 'saved').filter(({ path }) => this.#shows(disk, path));
    return () => {
      for (const save of saves) if (save.stage === 'saved') save.stage = 'committed';
    };
  }

  /** The same for a sync, a join or a clone. `commit` is the result of its `beginCommit`. */
  beginSync(disk: Disk, line: string, commit?: () => void): () => void {
    const sent = this.#savesOf(disk, 'committed');
    if (commit !== undefined) sent.push(...this.#savesOf(disk, 'saved'));
    const due = [...this.#saves].filter(
      ([, { stage, path }]) => stage === 'delivered' && this.#shows(disk, path),
    );
    return () => {
      commit?.();
      for (const save of sent) if (save.stage === 'committed') save.stage = 'delivered';
      const found = wordsIn(filesOn(disk).values());
      for (const [word, { author, path }] of due) {
        if (found.has(word) || !this.#saves.has(word) || !this.#shows(disk, path)) continue;
        assert.fail(
          `no effect: ${disk.name} lacks ${word} of ${path} after ${line}, ` +
            `although ${author.name} had sent it with exit code 0`,
        );
      }
    };
  }

  /** No ignored file is in another copy's files, and each is still on its own disk. */
  checkPrivate(disks: readonly Disk[]): void {
    for (const disk of this.#secrets.size === 0 ? [] : disks) {
      const found = wordsIn(filesOn(disk).values());
      for (const [word, keeper] of this.#secrets) {
        if (keeper === disk) assert.ok(found.has(word), `${disk.name} has lost its ${word}`);
        else
          assert.ok(!found.has(word), `not private: ${word} of ${keeper.name} is on ${disk.name}`);
      }
    }
  }

  /** Also reads the bytes of the histories, in which a deleted file would still be. */
  checkPrivateInHistory(disks: readonly Disk[]): void {
    for (const disk of this.#secrets.size === 0 ? [] : disks)
      for (const word of wordsIn(filesBelow(disk.folder, []).values())) {
        const keeper = this.#secrets.get(word) ?? disk;
        assert.ok(
          keeper === disk,
          `not private: ${word} of ${keeper.name} is stored on ${disk.name}`,
        );
      }
  }

  /** Names a file in which the copies differ. Ignored files and left-out folders don't count. */
  findDifference(disks: readonly Disk[]): string | null {
    const copies = disks.map((disk) => ({ disk, files: filesOn(disk) }));
    for (const { disk, files } of copies)
      for (const [path, text] of files) {
        if (this.#secrets.has(text.trim()) || !this.#shows(disk, path)) continue;
        const other = copies.find(
          (each) => this.#shows(each.disk, path) && each.files.get(path) !== text,
        );
        if (other !== undefined) return `${path} differs on ${disk.name} and ${other.disk.name}`;
      }
    return null;
  }

  /** Each word that these people saved, and that nobody deleted, is on each of their disks. */
  checkNothingLost(disks: readonly Disk[]): void {
    for (const disk of disks) {
      const found = wordsIn(filesOn(disk).values());
      for (const [word, { author, path, stage }] of this.#saves)
        if (disks.includes(author) || stage === 'delivered')
          assert.ok(
            found.has(word),
            `no effect: in the end, ${disk.name} lacks ${word} of ${path}`,
          );
    }
  }

  #savesOf(disk: Disk, wanted: Save['stage']): Save[] {
    return [...this.#saves.values()].filter(
      ({ author, stage }) => author === disk && stage === wanted,
    );
  }

  #shows(disk: Disk, path: string): boolean {
    return !this.leavingOut.has(disk) || !path.startsWith(MEDIA);
  }
}
