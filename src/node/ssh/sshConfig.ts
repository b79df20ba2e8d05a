/**
 * Searches OpenSSH's settings for an option, so that `wn` doesn't override it (ssh_config(5)).
 * `ssh -G` would give the exact answer, but would cost each sync another process.
 */
import { readdirSync } from 'node:fs';
import { isAbsolute, join, parse } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { readRegularFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';

const SYSTEM_FOLDER = '/etc/ssh';
const FILE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Whether the user's or the system's settings, or a file that they include, may set an option that
 * matches the regex `options`. Ignores for which hosts they do.
 */
export function sshConfigMaySet(options: string, env: Environment): boolean {
  const home = env[SYSTEM.programs.homeVariable];
  const setting = new RegExp(`^\\s*(${options})\\b`, 'im');
  const seen = new Set<string>();
  // A relative path starts at the folder of the top file, also in an included file.
  const search = (file: string, folder: string): boolean => {
    if (seen.has(file)) return false;
    seen.add(file);
    const text = Buffer.from(readRegularFile(file, FILE_BYTES_MAX) ?? []).toString();
    if (setting.test(text)) return true;
    return includedPatterns(text).some((given) => {
      const pattern = home && given.startsWith('~/') ? join(home, given.slice(2)) : given;
      // Another user's home, or a token or variable of a newer OpenSSH, could lead anywhere.
      if (/^~|%|\$\{/.test(given.replace(/^~\//, ''))) return true;
      const files = filesMatching(isAbsolute(pattern) ? pattern : join(folder, pattern));
      return files.some((included) => search(included, folder));
    });
  };
  if (home && search(join(home, '.ssh/config'), join(home, '.ssh'))) return true;
  return search(`${SYSTEM_FOLDER}/ssh_config`, SYSTEM_FOLDER);
}

function includedPatterns(text: string): readonly string[] {
  return [...text.matchAll(/^[ \t]*Include[ \t=]+(.*)/gim)].flatMap(([, rest = '']) => {
    const words: readonly string[] = rest.match(/(?:"[^"]*"|'[^']*'|\\ |\S)+/g) ?? [];
    const comment = words.findIndex((word) => word.startsWith('#'));
    return words
      .slice(0, comment < 0 ? undefined : comment)
      .map((word) => word.replace(/"([^"]*)"|'([^']*)'|\\( )/g, '$1$2$3'));
  });
}

/** Expands the wildcards of glob(7). A set in brackets counts as any character. */
function filesMatching(pattern: string): readonly string[] {
  const { root } = parse(pattern);
  let paths = [root];
  for (const part of pattern.slice(root.length).split(/[/\\]/)) {
    paths = paths.flatMap((folder) =>
      (/[*?[]/.test(part) ? namesMatching(folder, part) : [part]).map((name) => join(folder, name)),
    );
  }
  return paths;
}

function namesMatching(folder: string, pattern: string): readonly string[] {
  const source = pattern.replace(/\[[^\]]+\]|[^\w]/g, (found) => {
    if (found === '*') return '.*';
    return found === '?' || found.length > 1 ? '.' : `\\${found}`;
  });
  const wanted = new RegExp(`^${pattern.startsWith('.') ? '' : '(?!\\.)'}${source}$`);
  return tryOr([], () => readdirSync(folder).filter((name) => wanted.test(name)));
}
