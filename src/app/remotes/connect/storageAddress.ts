/** Addresses of services that keep files: Git repositories, buckets and folders by SFTP. */
import { basename } from 'node:path';
import { shell } from '../../../core/hints/commandLine.js';
import { say, type UserText } from '../../../core/phrase.js';
import { shellQuoteIfNeeded } from '../../../core/text/shellQuote.js';
import { WnError } from '../../../core/errors.js';
import { readAwsConfig } from '../../../node/storage/awsConfig.js';
import type { StorageAddress } from '../../../node/storage/openFileStorage.js';
import type { SshLocation } from '../../../node/ssh/sshArguments.js';
import type { Context } from '../../workspace/context.js';

/** A Git host's address for cloning. Throws `usage` for a password, which the copy would store. */
export function parseGitHttpAddress(text: string): StorageAddress {
  const url = URL.canParse(text) ? new URL(text) : null;
  // A line break would add a line to what Git's credential helpers read.
  const hasLineBreak = /%0[0ad]/i.test(text);
  if (
    url === null ||
    hasLineBreak ||
    url.pathname === '/' ||
    url.search !== '' ||
    url.hash !== ''
  ) {
    throw new WnError('usage', 'not the address of a Git repository', {
      safe: 'nothing was changed',
      hint: 'copy it from the page of an empty repository, as in https://github.com/me/notes.git',
    });
  }
  if (url.password === '') return { kind: 'git-https', url: url.href };
  url.password = '';
  throw new WnError('usage', `the address of ${url.host} has a password, which wn would store`, {
    safe: 'nothing was changed',
    hint: `give it without: ${url.href}, and let Git’s credential helper keep the password`,
  });
}

/**
 * True if an SSH address names a Git repository, not a host that runs `wn`: its user is `git`, its
 * path ends in `.git`, or its scheme is `git+ssh`.
 */
export function isGitSshLocation(text: string, { user, path }: SshLocation): boolean {
  return /^(git\+ssh|ssh\+git):/i.test(text) || user === 'git' || /\.git\/?$/.test(path);
}

/** Parts of a ref's name that Git and every host accept (git-check-ref-format(1)). */
const BRANCH_PREFIX_PART = /^\w(?!.*\.\.)(?!.*\.(lock)?$)[\w.-]{0,39}$/;
const BRANCH_PREFIX_PARTS_MAX = 3;

/**
 * Parses `URL#branches=PREFIX`, with `parse` for the URL. Null for an address without that ending.
 * Throws `usage`.
 */
export function parseAddressWithBranchPrefix(
  text: string,
  parse: (url: string) => StorageAddress | null,
): StorageAddress | null {
  const [, url, given] = /^([^#]+)#branches=(.*)$/.exec(text) ?? [];
  if (url === undefined || given === undefined) return null;
  const address = parse(url);
  if (address?.kind === 'folder') throw branchesOfFolderError(address.folder, given);
  if (address?.kind !== 'git-https' && address?.kind !== 'git-ssh') {
    throw new WnError('usage', `${url} is no Git repository, so it has no branches`, {
      safe: 'nothing was changed',
      hint: 'leave out #branches=…',
    });
  }
  const parts = given.replace(/\/\*?$/, '').split('/');
  if (
    parts.length <= BRANCH_PREFIX_PARTS_MAX &&
    parts.every((part) => BRANCH_PREFIX_PART.test(part))
  ) {
    return { ...address, branchPrefix: parts.join('/') };
  }
  throw new WnError('usage', `names of branches can’t begin with ${JSON.stringify(given)}`, {
    safe: 'nothing was changed',
    hint: 'give up to three words with slashes between them, as in #branches=claude/wn',
  });
}

/**
 * A push to a folder runs that repository's hooks on this machine, and addresses also come from
 * tickets. So only a rule in the user's own Git settings can lead to one.
 */
export function gitFolderAdvice(folder: string, ending = ''): UserText {
  const alias = `git@local.invalid:${basename(folder).replace(/[^\w.]/g, '_')}`;
  const rule = [`url.${folder}.insteadOf`, alias].map(shellQuoteIfNeeded).join(' ');
  return say`run ${shell`git config --global ${rule}`}, then use the address ${shellQuoteIfNeeded(alias + ending)}`;
}

function branchesOfFolderError(folder: string, prefix: string): WnError {
  return new WnError('usage', `#branches= needs an HTTP or SSH address, not the folder ${folder}`, {
    safe: 'nothing was changed',
    hint: say`for a bare Git repository, ${gitFolderAdvice(folder, `#branches=${prefix}`)}; for another folder, leave out #branches=…`,
  });
}

/** Names that are safe in keys ("Naming Amazon S3 objects"), and in the names of buckets. */
const S3 =
  /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])((?:\/(?!\.{1,2}(?:\/|\?|$))[\w.*()!-]+)*)\/?(?:\?(.*))?$/i;

/**
 * `s3://BUCKET/FOLDER`, with `?endpoint=URL&region=NAME` for a service other than Amazon's. Without
 * them, the AWS configuration counts. Throws `usage`.
 */
export function s3Address(text: string): StorageAddress {
  const [, bucket, folder = '', query] = S3.exec(text) ?? [];
  const {
    endpoint = null,
    region = null,
    ...unknown
  } = Object.fromEntries(new URLSearchParams(query)) as Readonly<Record<string, string>>;
  const isGood = endpoint === null || /^https?:\/\/[^/@?#]+(\/[^?#]*)?$/i.test(endpoint);
  if (bucket === undefined || !isGood || Object.keys(unknown).length > 0) {
    throw new WnError('usage', `not the address of a bucket: ${text}`, {
      safe: 'nothing was changed',
      hint: 'as in s3://my-bucket/notes, or s3://my-bucket/notes?endpoint=https://s3.example.com',
    });
  }
  return { kind: 's3', bucket, folder: folder.slice(1), endpoint, region };
}

/**
 * Adds the endpoint and the region of this device's AWS configuration to a bucket's address, so
 * that it leads other devices to the same place.
 */
export function withConfiguredS3Endpoint(text: string, env: Context['env']): string {
  if (!/^s3:/i.test(text) || text.includes('?')) return text;
  const { endpoint, region } = readAwsConfig(env);
  if (endpoint === null) return text;
  // Escapes only the characters that have a special meaning in a query string.
  const escaped = endpoint.replace(/[%&+#]/g, encodeURIComponent);
  return `${text}?endpoint=${escaped}${region === null ? '' : `&region=${region}`}`;
}
