/** Reaches a Git repository by the way that the user's `git` would take. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { WnError } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import type { Environment } from '../../../core/ports.js';
import { shellQuoteIfNeeded, shellQuoteLiteral } from '../../../core/text/shellQuote.js';
import { parseSshLocation } from '../../ssh/sshLocation.js';
import { RemoteProgram } from '../../ssh/sshProgram.js';
import type { SystemSshSettings } from '../../ssh/sshArguments.js';
import { SYSTEM } from '../../system/current.js';
import { GitConfig } from './gitConfig.js';
import { GitHttpsTransport } from './gitHttps.js';
import { GitProgramTransport } from './gitProgram.js';
import type { GitTransport } from './gitProtocol.js';
import type { GitUser } from './gitCredentials.js';
import { gitSshCommand } from './gitSshCommand.js';
import type { RequestPause } from '../../net/requestPause.js';

export interface GitTransportOptions {
  /** The user's `ssh`. */
  readonly ssh: SystemSshSettings;
  readonly env: Environment;
  /** The workspace's folder. If it is in a Git checkout, the settings of that checkout count. */
  readonly folder: string;
  readonly user: GitUser;
  readonly pause?: RequestPause;
}

/** Throws `invalid` if Git's settings can't be read, or lead where `wn` can't follow. */
export function openGitTransport(url: string, options: GitTransportOptions): GitTransport {
  const config = GitConfig.read(options.folder, url, options.env);
  const open = (target: string): GitTransport => {
    const transport = transportTo(target, config, options);
    if (transport !== null) return transport;
    // The rewritten address may have a token in it.
    const kind = /^[a-z][a-z0-9+.-]*:(\/\/|:)/i.exec(target)?.[0] ?? '';
    const rule = `url.${url}.${target === pushUrl ? 'pushInsteadOf' : 'insteadOf'}`;
    throw new WnError('invalid', `Git’s settings turn ${url} into ${kind}…, which wn can’t reach`, {
      safe: 'nothing was exchanged',
      hint: say`to keep the address as it is: ${shell`git config --global ${[rule, url].map(shellQuoteIfNeeded).join(' ')}`}`,
    });
  };
  const pushUrl = config.rewrite(url, 'pushinsteadof');
  const fetching = open(config.rewrite(url, 'insteadof') ?? url);
  if (pushUrl === null) return fetching;
  const pushing = open(pushUrl);
  return {
    advertisement: (isKnown) => fetching.advertisement(isKnown),
    fetch: (request, take) => fetching.fetch(request, take),
    push: (request) => pushing.push(request),
    timeMs: () => fetching.timeMs?.() ?? null,
    close: async () => void (await Promise.all([fetching.close(), pushing.close()])),
  };
}

/** Null for `git://`, for remote helpers, and for what is no address. */
function transportTo(
  url: string,
  config: GitConfig,
  { ssh, user, pause }: GitTransportOptions,
): GitTransport | null {
  const access = { config, user, pause };
  if (/^https?:\/\//i.test(url))
    return URL.canParse(url) ? new GitHttpsTransport(new URL(url), access) : null;
  const folder = localFolder(url);
  if (folder !== null) {
    const { cwd, env } = config.place;
    const path = resolve(cwd, folder);
    return new GitProgramTransport((service) => {
      const words = ['git', service.replace('git-', ''), path];
      return RemoteProgram.startHere({ words, env: { ...env, GIT_PROTOCOL: '' } }, path);
    });
  }
  const place = parseSshLocation(url);
  if (place === null) return null;
  const command = gitSshCommand(ssh, config);
  return new GitProgramTransport((service) =>
    RemoteProgram.start(command, place, `${service} ${shellQuoteLiteral(place.path)}`),
  );
}

/** The path in an address without a host. Only a rule of the user's can lead to one. */
function localFolder(url: string): string | null {
  if (/^file:\/\/\//i.test(url)) return fileURLToPath(url);
  const hasDrive = SYSTEM.files.hasDriveLetters && /^[a-z]:/i.test(url);
  return hasDrive || !/^[^/\\]*:/.test(url) ? url : null;
}
