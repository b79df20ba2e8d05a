/**
 * Credentials, region and endpoint as the AWS tools find them ("Configuration and credential file
 * settings", AWS CLI user guide): in the environment, then in the profile's files. For roles and
 * logins, `wn` asks the AWS CLI, and never calls a metadata service itself.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { userHomeFolder } from '../home.js';
import { errnoOf, withFileErrors } from '../disk/faults.js';
import { execFile } from '../system/childProcess.js';
import { SYSTEM } from '../system/current.js';
import { readAwsFile, type AwsSection } from './awsFile.js';

/** Time limit for programs that print AWS credentials. */
const AWS_CREDENTIAL_MS = 60_000;

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AwsConfig {
  readonly region: string | null;
  /** The URL of a service other than Amazon's. */
  readonly endpoint: string | null;
  /** Whether the bucket is named in the host, not in the path; null if nothing is set. */
  readonly isVirtualHosted: boolean | null;
  /** The certificates to trust, in PEM. Undefined for those that Node.js trusts. */
  authorities(): readonly Buffer[] | undefined;
  /** Throws `denied` if there are none. */
  credentials(): Promise<AwsCredentials>;
}

/** Profile settings (SSO, roles, logins) for which `wn` asks the AWS CLI for credentials. */
const OF_AWS_CLI = ['sso_session', 'sso_start_url', 'role_arn', 'login_session'];

const EXPORT_CREDENTIALS = ['aws', 'configure', 'export-credentials', '--format', 'process'];
const SET_KEYS = 'run aws configure, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';

interface Profile {
  readonly name: string;
  /** Its sections in the two files. */
  readonly config: AwsSection;
  readonly secrets: AwsSection;
}

export function readAwsConfig(env: Environment): AwsConfig {
  const home = userHomeFolder(env);
  const expand = (path: string): string => path.replace(/^~(?=[/\\])/, () => home);
  const read = (variable: string, name: string): ReadonlyMap<string, AwsSection> =>
    readAwsFile(expand(env[variable] || join(home, '.aws', name)));
  const name = env['AWS_PROFILE'] || env['AWS_DEFAULT_PROFILE'] || 'default';
  const sections = read('AWS_CONFIG_FILE', 'config');
  const plain = name === 'default' ? sections.get(name) : undefined;
  const config = { ...plain, ...sections.get(`profile ${name}`) };
  const secrets = read('AWS_SHARED_CREDENTIALS_FILE', 'credentials').get(name) ?? {};
  const set = { ...config, ...secrets };
  const style = set['s3.addressing_style'];
  const bundle = expand(env['AWS_CA_BUNDLE'] || set['ca_bundle'] || '');
  return {
    region: env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || set['region'] || null,
    endpoint: endpointOf(env, set, sections.get(`services ${set['services']}`)),
    isVirtualHosted: style === undefined || style === 'auto' ? null : style === 'virtual',
    authorities: () =>
      bundle === '' ? undefined : [withFileErrors(bundle, () => readFileSync(bundle))],
    credentials: () => findCredentials({ name, config, secrets }, env),
  };
}

function endpointOf(env: Environment, set: AwsSection, services: AwsSection = {}): string | null {
  const ignore =
    env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] || set['ignore_configured_endpoint_urls'];
  if (ignore?.toLowerCase() === 'true') return null;
  const inEnv = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  return inEnv || services['s3.endpoint_url'] || set['endpoint_url'] || null;
}

/** Looks in the same order as the AWS CLI, so that both act as the same user. */
async function findCredentials(profile: Profile, env: Environment): Promise<AwsCredentials> {
  const inEnv = keysIn({
    aws_access_key_id: env['AWS_ACCESS_KEY_ID'],
    aws_secret_access_key: env['AWS_SECRET_ACCESS_KEY'],
    aws_session_token: env['AWS_SESSION_TOKEN'],
    aws_security_token: env['AWS_SECURITY_TOKEN'],
  });
  if (inEnv !== null) return inEnv;
  if (env['AWS_ACCESS_KEY_ID']) {
    throw new WnError('denied', 'AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not', {
      safe: 'nothing was exchanged',
      hint: 'set both variables, or neither',
    });
  }
  const { name, config, secrets } = profile;
  const set = { ...config, ...secrets };
  // Keys beside a role only serve to assume the role.
  if (env['AWS_WEB_IDENTITY_TOKEN_FILE'] || OF_AWS_CLI.some((setting) => set[setting]))
    return keysOfAwsCli(name, env);
  const command = set['credential_process'];
  const found =
    keysIn(secrets) ??
    (command ? await keysOfProgram(SYSTEM.programs.splitCommand(command), env) : keysIn(config));
  // A container or a virtual machine may have a role that no file mentions.
  return found ?? keysOfAwsCli(name, env);
}

function keysIn(set: Environment): AwsCredentials | null {
  const { aws_access_key_id: id, aws_secret_access_key: secret } = set;
  if (!id || !secret) return null;
  // A line break that came with a pasted secret can't go into a header.
  const token = (set['aws_session_token'] || set['aws_security_token'])?.trim();
  return {
    accessKeyId: id.trim(),
    secretAccessKey: secret.trim(),
    ...(token && { sessionToken: token }),
  };
}

/** The CLI gets the profile by `env`. With `--profile`, it would ignore a role that variables name. */
async function keysOfAwsCli(profile: string, env: Environment): Promise<AwsCredentials> {
  try {
    return await keysOfProgram(EXPORT_CREDENTIALS, env);
  } catch (cause) {
    if (!(cause instanceof WnError)) throw cause;
    const isMissing = errnoOf(cause.cause) === 'ENOENT';
    const login = isMissing
      ? 'for a role or a login, install the AWS CLI'
      : 'for a login, run aws sso login';
    const none = `there are no AWS credentials here for the profile ${profile}`;
    throw new WnError('denied', isMissing ? none : `${none}; ${cause.message}`, {
      safe: 'nothing was exchanged',
      hint: `${SET_KEYS}; ${login} (version 2.9 or newer)`,
      cause,
    });
  }
}

/** Runs a program that prints keys in the format of `credential_process`. */
async function keysOfProgram(
  [program = '', ...args]: readonly string[],
  env: Environment,
): Promise<AwsCredentials> {
  const printed = await new Promise<string>((resolve, reject) => {
    execFile(program, args, { env, timeout: AWS_CREDENTIAL_MS }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      // Not the error itself, whose message repeats the command with its arguments.
      const cause = Object.assign(new Error('the program failed'), { code: error.code });
      reject(noKeysFrom(program, stderr.trim() || String(error.code ?? 'it was ended'), cause));
    }).stdin?.end();
  });
  const keys = tryOr(undefined, () => {
    const given = JSON.parse(printed.trim()) as Environment;
    return keysIn({
      aws_access_key_id: given['AccessKeyId'],
      aws_secret_access_key: given['SecretAccessKey'],
      aws_session_token: given['SessionToken'],
    });
  });
  if (keys === undefined) throw noKeysFrom(program, 'its output is no JSON');
  if (keys === null) throw noKeysFrom(program, 'its output has no keys');
  return keys;
}

function noKeysFrom(program: string, why: string, cause?: Error): WnError {
  return new WnError('denied', `${program} gives no AWS credentials: ${why}`, {
    safe: 'nothing was exchanged',
    hint: 'log in again (aws sso login), or correct ~/.aws/config',
    cause,
  });
}
