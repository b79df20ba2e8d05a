/** Checks that the table in `src/repo/dataFiles.ts` knows every file that a test has left in a `.wn`. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { TEMP_PREFIX } from '../../src/node/disk/durable.js';
import { rowOfDataFile } from '../../src/repo/dataFiles.js';

export function assertDataFilesHaveRows(root: string): void {
  assert.deepEqual(
    [...filesWithoutRow(root, null)],
    [],
    'these files need a row in src/repo/dataFiles.ts',
  );
}

/** `within` is the folder's path in a repository's folder, or null outside of any. */
function* filesWithoutRow(folder: string, within: string | null): Iterable<string> {
  const entries = entriesOf(folder);
  const has = (wanted: string) => entries.some(({ name }) => name === wanted);
  // In Git and at an anchor, the folder has other names than `.wn`.
  const prefix = within ?? (has('format') && has('index') ? '' : null);
  for (const entry of entries) {
    const path = prefix === null ? null : prefix + entry.name;
    if (entry.isDirectory()) yield* filesWithoutRow(join(folder, entry.name), path && `${path}/`);
    else if (path !== null && !entry.name.startsWith(TEMP_PREFIX) && rowOfDataFile(path) === null)
      yield path;
  }
}

/** A scenario may have made a folder unreadable, and a command in the background may remove one. */
function entriesOf(folder: string): readonly fs.Dirent[] {
  try {
    return fs.readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}
