/** The logins among a worker's environment variables, which its jobs must not pass on to the members. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { withoutLoginVariables } from '../../app/schedule/variables.js';
import type { Context } from '../../app/workspace/context.js';
import type { Environment } from '../../core/ports.js';
import { SECRET_VALUE_CHARS_MIN } from '../model/output.js';
import { nameMarksSecret } from '../../core/text/secretValues.js';

/** A mask costs less than an alarm, so these count, too. */
const LOGIN_NAME = /(?:^|_)(?:ACCESS_KEY_ID|PAT|AUTH|AUTHORIZATION|DSN|WEBHOOK(?:_URL)?)$/i;

const NUMBER_OR_SWITCH = /^(?:[+-]?\d+(?:\.\d+)?|disabled|inactive|optional|required)$/i;
/** A leading slash isn't enough, because one in 64 keys of AWS begins with one. */
const PATH = /^(?:~|\.\.?|[A-Za-z]:)[\\/]|^(?:\/[a-z\d._-]+){2,}\/?$/;
/** With the user's name, because a database's password is often a common word, such as `postgres`. */
const LOGIN_IN_URL = /:\/\/([^\s:/@]*:[^\s/]+)@/;

/** The values that the worker masks in all that it stores of a job. */
export function secretValuesOf({ env, cwd }: Pick<Context, 'env' | 'cwd'>): readonly string[] {
  const isPath = (value: string): boolean =>
    PATH.test(value) || (value.includes('/') && existsSync(resolve(cwd, value)));
  return Object.entries(env)
    .flatMap(([name, value = '']) => [
      marksSecret(name) ? value.trim() : '',
      LOGIN_IN_URL.exec(value)?.[1] ?? '',
    ])
    .filter((value) => value.length >= SECRET_VALUE_CHARS_MIN)
    .filter((value) => !NUMBER_OR_SWITCH.test(value) && !isPath(value));
}

function marksSecret(name: string): boolean {
  // Git numbers the names of its settings in such variables.
  return LOGIN_NAME.test(name) || (nameMarksSecret(name) && !name.startsWith('GIT_CONFIG_KEY_'));
}

/** wn needs these for its logins, but so does any program that uses a home folder or the network. */
const GENERAL_SETTINGS =
  /^(?:HOME|XDG_\w+|\w+_PROXY|SSL_CERT_\w+|GIT_SSL_CA\w+|AWS_(?:CA_BUNDLE|(?:DEFAULT_)?REGION|ENDPOINT_URL\w*))$/i;

/** Leaves out the variables with which wn unlocks the device's key, and logs in to its remotes. */
export function withoutOwnLogins(env: Environment): Environment {
  const { WN_TICKET: _ticket, ...others } = withoutLoginVariables(env);
  const settings = Object.entries(env).filter(([name]) => GENERAL_SETTINGS.test(name));
  return { ...others, ...Object.fromEntries(settings) };
}

/** The files with those logins, such as the one that WN_PASSPHRASE_FILE names. */
export function filesOfOwnLogins({ env, cwd }: Pick<Context, 'env' | 'cwd'>): readonly string[] {
  const kept = withoutOwnLogins(env);
  return Object.entries(env).flatMap(([name, value]) =>
    value && !(name in kept) && /_(?:FILE|SSL_KEY)$/.test(name) ? resolve(cwd, value) : [],
  );
}
