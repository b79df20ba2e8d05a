/**
 * Collects Git's ignore rules for a folder that are stored elsewhere: in the folders above, in
 * `.git/info/exclude`, and in the file of `core.excludesFile`. `IgnoreRules` adds the folder's own
 * `.gitignore`, and matches. `core.ignoreCase` applies to all of them. Git's attributes have the same
 * three places.
 */
import { lstatSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { WORKDIR_READ_BYTES_MAX } from '../../core/limits.js';
import type { GitSettings } from '../../core/gitPorts.js';
import type { Environment, OuterIgnoreFile } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { relativeWithSlashes } from '../disk/nativePaths.js';
import { gitOutputOrNull, gitFolder, gitWorkTreeRoot, sharedGitFolder } from './gitCheckout.js';
import { readRegularFile, readText } from '../disk/readFile.js';

/** The weakest rules come first, as in Git. Empty if `root` is in no checkout. */
export function outerGitIgnoreRules(root: string, env: Environment): readonly OuterIgnoreFile[] {
  return outerFiles(root, env, IGNORE_FILES);
}

const FILTER_COMMAND = /(?<=^|\0)filter\.(.+)\.(?:clean|process)\n([^\0]*)/g;

export function gitSettingsAt(root: string, env: Environment): GitSettings {
  return {
    attributes: () =>
      outerFiles(root, env, ATTRIBUTE_FILES).map(({ file, place, text }) => ({
        place,
        text,
        overrides: file.endsWith(join('info', ATTRIBUTE_FILES.inInfo)),
      })),
    filterCommands: () => {
      const settings = gitOutputOrNull(root, ['config', '-z', '--get-regexp', '^filter\\.'], env);
      const commands = new Map<string, string>();
      for (const [, name = '', command] of settings?.matchAll(FILTER_COMMAND) ?? [])
        commands.set(name, `${commands.get(name) ?? ''}\n${command}`);
      return commands;
    },
    filtersOf: (paths) => {
      if (gitWorkTreeRoot(realpathSync(root)) === null) return null;
      const args = ['check-attr', '-z', '--stdin', 'filter'];
      const answer = gitOutputOrNull(root, args, env, paths.join('\0'));
      if (answer === null) return null;
      const found = answer.matchAll(/([^\0]+)\0filter\0([^\0]*)\0/g);
      return new Map(Array.from(found, ([, path = '', filter = '']) => [path, filter]));
    },
  };
}

/** The names under which Git looks for one kind of rules. */
interface RuleFileNames {
  /** In the section `core`. It names the user's file. */
  readonly setting: string;
  /** The user's file without that setting. */
  readonly ofUser: string;
  readonly inInfo: string;
  readonly inFolder: string;
}

const IGNORE_FILES: RuleFileNames = {
  setting: 'excludesFile',
  ofUser: 'ignore',
  inInfo: 'exclude',
  inFolder: '.gitignore',
};
const ATTRIBUTE_FILES: RuleFileNames = {
  setting: 'attributesFile',
  ofUser: 'attributes',
  inInfo: 'attributes',
  inFolder: '.gitattributes',
};

function outerFiles(
  root: string,
  env: Environment,
  names: RuleFileNames,
): readonly Required<OuterIgnoreFile>[] {
  const folder = realpathSync(root);
  const top = gitWorkTreeRoot(folder);
  const git = top === null ? null : gitFolder(top);
  if (top === null || git === null) return [];
  const files = [
    [top, userFile(top, git, env, names)],
    [top, join(sharedGitFolder(git), 'info', names.inInfo)],
    ...foldersBetween(top, folder).map((above) => [above, fileIn(above, names.inFolder)] as const),
  ] as const;
  return files.flatMap(
    ([from, file]) => readRuleFile(file, relativeWithSlashes(from, folder)) ?? [],
  );
}

function readRuleFile(file: string | null, place: string): Required<OuterIgnoreFile> | null {
  if (file === null) return null;
  const bytes = readRegularFile(file, WORKDIR_READ_BYTES_MAX);
  return bytes && { folder: dirname(file), place, text: decodeSettingsFile(bytes), file };
}

/** The user's file of `core.excludesFile`. Null if there is none, or if it applies because `root` is in a checkout. */
export function unusedGlobalIgnoreFile(
  root: string,
  env: Environment,
): Required<OuterIgnoreFile> | null {
  if (gitWorkTreeRoot(realpathSync(root)) !== null) return null;
  return readRuleFile(userFile(root, null, env, IGNORE_FILES), '');
}

/** Git's `core.ignoreCase`. If it isn't set, or `root` is in no checkout, the disk decides. */
export function gitIgnoresCase(root: string, env: Environment, onDisk: boolean): boolean {
  const top = gitWorkTreeRoot(realpathSync(root));
  const git = top === null ? null : gitFolder(top);
  // `git init` writes the value that matches the disk. Only another value is worth running `git`.
  const other = new RegExp(`ignorecase(?! = ${onDisk}$)`, 'im');
  if (top === null || git === null || !maySet(other, git, env)) return onDisk;
  const answer = gitOutputOrNull(top, ['config', '--type=bool', '--get', 'core.ignoreCase'], env);
  return answer === null ? onDisk : answer.trim() === 'true';
}

/** From `top` down to the parent of `folder`. */
function foldersBetween(top: string, folder: string): readonly string[] {
  return folder === top ? [] : [...foldersBetween(top, dirname(folder)), dirname(folder)];
}

/** Git doesn't follow a symlink of this name. */
function fileIn(folder: string, name: string): string | null {
  const file = join(folder, name);
  return lstatSync(file, { throwIfNoEntry: false })?.isFile() === true ? file : null;
}

/** The file that the setting names, or its default place; null if the setting is empty. */
function userFile(
  top: string,
  git: string | null,
  env: Environment,
  names: RuleFileNames,
): string | null {
  const ofUser = userConfigFolder(env);
  const byDefault = ofUser === null ? null : join(ofUser, 'git', names.ofUser);
  if (!maySet(new RegExp(names.setting, 'i'), git, env)) return byDefault;
  const answer = gitOutputOrNull(
    top,
    ['config', '--type=path', '--get', `core.${names.setting}`],
    env,
  );
  if (answer === null) return byDefault;
  const named = answer.replace(/\n$/, '');
  return named === '' ? null : resolve(top, named);
}

/** Paths of Git's settings for the whole machine, by how Git was installed. */
const SYSTEM_CONFIGS: readonly string[] = [
  '/etc/gitconfig',
  '/usr/local/etc/gitconfig',
  '/opt/homebrew/etc/gitconfig',
  '/Library/Developer/CommandLineTools/usr/share/git-core/gitconfig',
  'C:\\Program Files\\Git\\etc\\gitconfig',
];

/**
 * Whether a setting in Git's configuration may match `setting`. Starting `git` costs more than the
 * rest of a scan, so it runs only then.
 */
function maySet(setting: RegExp, git: string | null, env: Environment): boolean {
  if ((env['GIT_CONFIG_COUNT'] ?? env['GIT_CONFIG_PARAMETERS']) !== undefined) return true;
  const [home, ofUser] = [userFolder(env), userConfigFolder(env)];
  const configs = [
    ...(git === null ? [] : [join(sharedGitFolder(git), 'config'), join(git, 'config.worktree')]),
    ...SYSTEM_CONFIGS,
    env['GIT_CONFIG_SYSTEM'],
    env['GIT_CONFIG_GLOBAL'],
    ofUser === null ? undefined : join(ofUser, 'git', 'config'),
    home === undefined ? undefined : join(home, '.gitconfig'),
  ];
  return configs.some((config) => {
    const text = config === undefined ? '' : (readText(config) ?? '');
    return setting.test(text) || /\binclude/i.test(text);
  });
}

function userFolder(env: Environment): string | undefined {
  return env['HOME'] ?? env['USERPROFILE'];
}

function userConfigFolder(env: Environment): string | null {
  const home = userFolder(env);
  return env['XDG_CONFIG_HOME'] || (home === undefined ? null : join(home, '.config'));
}
