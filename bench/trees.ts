/** The folders of files that the benchmarks commit. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { secretsIn } from '../src/tree/scan/fileSecrets.js';

export const REAL_FILES = 5_800;
const REAL_FILE_BYTES_MAX = 128_000;
const FILES_PER_FOLDER = 200;
const TASK_BODY = 'Plan the review of the budget with the client.\n'.repeat(17);

/** Empties the folder and calls `make`, unless an earlier run has completed it. */
export async function keep(folder: string, make: () => void | Promise<void>): Promise<void> {
  if (fs.existsSync(join(folder, 'complete'))) return;
  console.log(`making ${folder}`);
  fs.rmSync(folder, { recursive: true, force: true });
  fs.mkdirSync(folder, { recursive: true });
  await make();
  fs.writeFileSync(join(folder, 'complete'), '');
}

export function smallFilePath(number: number): string {
  return `d${Math.floor(number / FILES_PER_FOLDER)}/f${number}.txt`;
}

export function writeSmallFiles(to: string, count: number): void {
  for (let at = 0; at < count; at++) {
    const path = join(to, smallFilePath(at));
    if (at % FILES_PER_FOLDER === 0) fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, `file ${at}\n`);
  }
}

/** One task in ten is open. */
export function writeTasks(to: string, count: number): void {
  fs.mkdirSync(join(to, 'tasks'), { recursive: true });
  for (let at = 0; at < count; at++) {
    const fields = `status: ${at % 10 === 0 ? 'todo' : 'done'}\nowner: u${at % 9}\nlabels: [l${at % 7}]`;
    const text = `---\n${fields}\n---\n# Task ${at}\n\n${TASK_BODY}`;
    fs.writeFileSync(join(to, `tasks/${at}.md`), text);
  }
}

/** Copies real files, nearly all of them text, from the installed packages. Returns their bytes. */
export function copyRealTree(to: string, count = REAL_FILES): number {
  const from = fs.realpathSync(join(import.meta.dirname, '../node_modules'));
  const files = fs
    .readdirSync(from, { recursive: true, encoding: 'utf8' })
    .filter((path) => !/(^|\/)\./.test(path))
    .sort()
    .map((path) => ({ path, stat: fs.lstatSync(join(from, path)) }))
    .filter(({ stat }) => stat.isFile() && stat.size <= REAL_FILE_BYTES_MAX)
    // A commit would leave out the keys that packages have for their tests.
    .filter(
      ({ path }) =>
        secretsIn({ path, pieces: () => [fs.readFileSync(join(from, path))] }).length === 0,
    )
    .slice(0, count);
  for (const { path } of files) {
    // `wn` leaves out folders named `node_modules`.
    const copy = join(to, path.replaceAll('node_modules', 'modules'));
    fs.mkdirSync(dirname(copy), { recursive: true });
    fs.copyFileSync(join(from, path), copy);
  }
  return files.reduce((sum, { stat }) => sum + stat.size, 0);
}
