/**
 * Generates files from the command classes: the command table, the types of hints, the manual pages, their list in
 * package.json, the reference pages, and the table of the files in `.wn`.
 * With `--check` it writes nothing and fails if a file is out of date.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { format, type FormatConfig } from 'oxfmt';

import { outdatedSources, writeTable } from './table.js';

const ROOT = join(import.meta.dirname, '..');

type Files = ReadonlyMap<string, string>;

async function generate(): Promise<Files> {
  // Imported late, because these modules load the command classes, which need the table.
  const { describeAll } = await import('../src/main/bundle.js');
  const { VERSION } = await import('../src/core/version.js');
  const { commandPage, mainPage, pageName } = await import('./man.js');
  const { reference } = await import('./reference.js');
  const { settingsPage } = await import('./settingsPage.js');
  const { limitsPage } = await import('./limitsPage.js');
  const { SIGNATURES_PATH, signaturesSource } = await import('./signatures.js');
  const commands = (await describeAll()).filter((command) => !command.hidden);
  const files = new Map<string, string>();
  files.set(SIGNATURES_PATH, await signaturesSource());
  files.set('man/wn.1', mainPage(commands, VERSION));
  for (const command of commands) {
    files.set(`man/${pageName(command)}.1`, commandPage(command, VERSION));
  }
  const references = { cli: reference(commands), settings: settingsPage(), limits: limitsPage() };
  for (const [name, text] of Object.entries(references)) {
    const path = `docs/reference/${name}.md`;
    files.set(path, await formatted(path, text));
  }
  files.set('package.json', listPages([...files.keys()].filter((path) => path.startsWith('man/'))));
  return files;
}

async function formatted(path: string, text: string): Promise<string> {
  const options = JSON.parse(readFileSync(join(ROOT, '.oxfmtrc.json'), 'utf8')) as FormatConfig;
  const { code, errors } = await format(path, text, options);
  if (errors[0] !== undefined) throw new Error(`${path} can't be formatted: ${errors[0].message}`);
  return code;
}

/** Lists the manual pages in package.json. Without that, npm doesn't install them for `man`. */
function listPages(man: readonly string[]): string {
  const described = JSON.parse(current('package.json') ?? '') as object;
  return `${JSON.stringify({ ...described, man: [...man].sort() }, null, 2)}\n`;
}

function current(path: string): string | undefined {
  try {
    return readFileSync(join(ROOT, path), 'utf8');
  } catch {
    return undefined;
  }
}

function pages(): string[] {
  mkdirSync(join(ROOT, 'man'), { recursive: true });
  return readdirSync(join(ROOT, 'man')).map((name) => `man/${name}`);
}

/** Paths of files that differ from the generated content. */
function stale(files: Files): string[] {
  const changed = [...files].filter(([path, text]) => current(path) !== text).map(([path]) => path);
  return [...changed, ...pages().filter((path) => !files.has(path))];
}

function write(files: Files): void {
  for (const path of pages().filter((page) => !files.has(page))) rmSync(join(ROOT, path));
  for (const [path, text] of files)
    if (current(path) !== text) writeFileSync(join(ROOT, path), text);
}

if (process.argv.includes('--check')) {
  const outdated = outdatedSources().map(([path]) => path);
  if (outdated.length === 0) outdated.push(...stale(await generate()));
  if (outdated.length > 0) {
    console.error(`out of date, run npm run gen:\n  ${outdated.join('\n  ')}`);
    process.exitCode = 1;
  }
} else {
  writeTable();
  const files = await generate();
  write(files);
  console.log(`generated ${files.size} files`);
}
