/**
 * The user's Git settings, as `git ls-remote` would see them in the workspace's folder. Git itself
 * reads the files, so `include`, `includeIf` and `GIT_CONFIG_COUNT` all count.
 */
import { join, resolve } from 'node:path';
import { WnError } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import type { Environment } from '../../../core/ports.js';
import { spawnSync } from '../../system/childProcess.js';
import { gitWorkTreeRoot, withoutRepositoryVariables } from '../../workDir/gitCheckout.js';

/** Git's exit status for a fatal error. The stub that macOS has in place of Git exits with 1. */
const FATAL_STATUS = 128;

/** Where and with which variables to run `git`. */
export interface GitPlace {
  readonly cwd: string;
  readonly env: Environment;
}

export interface GitSetting {
  /** In lower case, like `name`. */
  readonly section: string;
  /** The middle part of a key such as `http.URL.proxy`. Null if there is none. */
  readonly subsection: string | null;
  readonly name: string;
  /** A key without a value is `true`. */
  readonly value: string;
  /** The absolute path of the file that has it. Null if it comes from the environment. */
  readonly file: string | null;
}

export class GitConfig {
  private constructor(
    readonly place: GitPlace,
    /** False if there is no program `git`. There are no settings then. */
    readonly hasGit: boolean,
    /** In Git's order: a later value replaces an earlier one. */
    readonly settings: readonly GitSetting[],
  ) {}

  /** `url` is the remote's address. Throws `invalid` if Git can't read its own files. */
  static read(folder: string, url: string, env: Environment): GitConfig {
    const place = placeFor(folder, url, env);
    const { status, stdout, stderr } = spawnSync(
      'git',
      ['config', '--list', '--show-origin', '-z'],
      {
        ...place,
        encoding: 'utf8',
        maxBuffer: Infinity,
      },
    );
    if (status === FATAL_STATUS) {
      throw new WnError('invalid', `Git can’t read its settings: ${stderr.trim()}`, {
        safe: 'nothing was exchanged',
        hint: say`correct them until ${shell`git config --list`} works`,
      });
    }
    return new GitConfig(place, status === 0, status === 0 ? parseSettings(stdout, place.cwd) : []);
  }

  /** The last value of a key without a subsection. */
  get(section: string, name: string): string | undefined {
    return this.settings.findLast(
      (each) => each.section === section && each.subsection === null && each.name === name,
    )?.value;
  }

  /** Applies the longest matching rule `url.BASE.insteadOf` or its like. Null if none matches. */
  rewrite(url: string, rule: 'insteadof' | 'pushinsteadof'): string | null {
    const [longest] = this.settings
      .filter(({ section, name }) => section === 'url' && name === rule)
      .filter(({ subsection, value }) => subsection !== null && url.startsWith(value))
      .sort((a, b) => b.value.length - a.value.length);
    return longest === undefined ? null : longest.subsection! + url.slice(longest.value.length);
  }
}

/** Reads a value of Git's type `bool`. */
export function isTrue(value: string): boolean {
  return !/^(false|no|off|0|)$/i.test(value);
}

function placeFor(folder: string, url: string, userEnv: Environment): GitPlace {
  const top = gitWorkTreeRoot(folder);
  const count = Number(userEnv['GIT_CONFIG_COUNT'] ?? 0);
  const env = {
    ...withoutRepositoryVariables(userEnv),
    // Only `git config` heeds this variable, and would then read no other file.
    GIT_CONFIG: undefined,
    // Makes `includeIf "hasconfig:remote.*.url:…"` apply to this remote.
    GIT_CONFIG_COUNT: String(count + 1),
    [`GIT_CONFIG_KEY_${count}`]: 'remote.wn.url',
    [`GIT_CONFIG_VALUE_${count}`]: url,
    // Git would take files named HEAD, objects and refs for a repository, and run the commands in
    // the file `config` beside them. Any member can write those files, but none can write `.git`.
    ...(top === null && { GIT_DIR: join(folder, '.git') }),
  };
  return { cwd: top ?? folder, env };
}

/** Each setting is its origin, a zero byte, a key, a newline and a value if it has one, and a zero byte. */
function parseSettings(output: string, cwd: string): readonly GitSetting[] {
  const entries = output.matchAll(
    /(?:file:([^\0]*)|[^\0]*)\0([^.\0]*)\.(?:([^\n\0]*)\.)?([^.\n\0]+)(?:\n([^\0]*))?\0/g,
  );
  return [...entries].map(
    ([, file, section = '', subsection = null, name = '', value = 'true']) => ({
      section,
      subsection,
      name,
      value,
      file: file === undefined ? null : resolve(cwd, file),
    }),
  );
}
