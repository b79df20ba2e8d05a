/**
 * The login for a Git host, as Git finds it: in the address, in `~/.netrc`, or from its credential
 * helpers, which may ask the user. Without a program `git`, reads the file of its helper `store`.
 */
import { join } from 'node:path';
import type { Environment } from '../../../core/ports.js';
import { canAskNow, withTerminal, type TerminalAccess } from '../../../core/terminal.js';
import { unescapeUrlPart } from '../../net/proxy.js';
import { userHomeFolder, userConfigDir } from '../../home.js';
import { readSettingsFile } from '../../disk/readFile.js';
import { execFile } from '../../system/childProcess.js';
import type { GitConfig } from './gitConfig.js';

/** Time limit for Git's credential helpers where nobody is asked on the terminal. */
const GIT_CREDENTIAL_MS = 120_000;

export interface GitLogin {
  /** The value of the header `Authorization`. */
  readonly authorization: string;
  /**
   * All that `git credential fill` printed. Helpers need it back whole, or they lose a token's
   * expiry and its refresh token. Null for a login from elsewhere.
   */
  readonly record: string | null;
}

/** The user, who may be asked for a login. */
export interface GitUser extends TerminalAccess {
  /** What the user has been asked for already. Without a helper, Git would ask each time. */
  readonly gitLogins?: Map<string, GitLogin> | undefined;
}

/** Who may be asked beyond Git's credential helpers: nobody, GIT_ASKPASS, or the user as well. */
type CredentialPrompting = 'nobody' | 'program' | 'user';

/** GCM is Git's helper for several hosts. An empty GIT_ASKPASS turns off SSH_ASKPASS as well. */
const UNATTENDED = { GIT_TERMINAL_PROMPT: '0', GCM_INTERACTIVE: 'never' };
const SILENCE: Readonly<Record<CredentialPrompting, Environment>> = {
  nobody: { ...UNATTENDED, GIT_ASKPASS: '' },
  program: UNATTENDED,
  user: {},
};

export class GitCredentials {
  /** `url`: the repository. It has a password only if one of Git's `insteadOf` rules put it there. */
  constructor(
    private readonly url: URL,
    private readonly config: GitConfig,
    private readonly user: GitUser,
  ) {}

  /** The login that Git tries before it asks a helper: from the address, or from `~/.netrc`. */
  given(): GitLogin | null {
    const { username, password } = this.url;
    const user = unescapeUrlPart(username);
    return password === '' ? this.fromNetrc(user) : basic(user, unescapeUrlPart(password));
  }

  /** The address's user without a password, for `https://TOKEN@host/…`. */
  userAlone(): GitLogin | null {
    return this.url.username === '' ? null : basic(unescapeUrlPart(this.url.username), '');
  }

  /** A login that needs no question. Null if there is none. */
  async known(): Promise<GitLogin | null> {
    return this.user.gitLogins?.get(this.url.href) ?? this.fill('nobody');
  }

  /** Asks the user if it may. `challenge` is the server's header `WWW-Authenticate`. */
  async ask(challenge: string | undefined): Promise<GitLogin | null> {
    const { user, url } = this;
    const answered = (): GitLogin | undefined => user.gitLogins?.get(url.href);
    if (!canAskNow(user)) return answered() ?? this.fill('program', challenge);
    return withTerminal(user, 'question', async () => {
      const login = answered() ?? (await this.fill('user', challenge));
      if (login !== null) user.gitLogins?.set(url.href, login);
      return login;
    });
  }

  private async fill(asked: CredentialPrompting, challenge?: string): Promise<GitLogin | null> {
    if (!this.config.hasGit) return this.stored();
    const url = new URL(this.url);
    url.password = '';
    // Git decodes the address, and refuses one with a line break, which could name a second host.
    // The address comes first, because it makes Git forget all lines before it.
    const lines = [`url=${url.href}`, 'capability[]=authtype'];
    if (challenge !== undefined) lines.push(`wwwauth[]=${challenge}`);
    const record = await this.run('fill', `${lines.join('\n')}\n`, asked);
    const { username, password, authtype, credential } = Object.fromEntries(
      [...record.matchAll(/([^=\n]+)=([^\n]*)\n/g)].map(([, key = '', value]) => [key, value]),
    );
    if (authtype && credential) return { authorization: `${authtype} ${credential}`, record };
    if (username === undefined || password === undefined) return null;
    return { ...basic(username, password), record };
  }

  /** Tells Git's credential helpers to store a login that worked, or to erase a refused one. */
  async judge({ record, authorization }: GitLogin, isGood: boolean): Promise<void> {
    const { gitLogins } = this.user;
    if (!isGood && gitLogins?.get(this.url.href)?.authorization === authorization)
      gitLogins.delete(this.url.href);
    if (record !== null) await this.run(isGood ? 'approve' : 'reject', record);
  }

  /** Git reads and prints `key=value` lines. It prints nothing if it fails. */
  private run(action: string, lines: string, asked?: CredentialPrompting): Promise<string> {
    const { cwd, env } = this.config.place;
    const timeout = asked === 'user' ? 0 : GIT_CREDENTIAL_MS;
    const options = { cwd, env: { ...env, ...(asked && SILENCE[asked]) }, timeout };
    return new Promise((resolve) => {
      const child = execFile('git', ['credential', action], options, (_, out) => resolve(out));
      child.stdin?.on('error', () => undefined);
      child.stdin?.end(`${lines}\n`);
    });
  }

  /** Skips the entry `default`, whose password would go to any host that a ticket names. */
  private fromNetrc(user: string): GitLogin | null {
    const home = userHomeFolder(this.config.place.env);
    const text =
      readSettingsFile(join(home, '.netrc')) ?? readSettingsFile(join(home, '_netrc')) ?? '';
    const words = [...text.replace(/^\s*#.*/gm, '').matchAll(/"((?:[^"\\]|\\.)*)"|\S+/g)].map(
      ([word, quoted]) => quoted?.replace(/\\(.)/g, '$1') ?? word,
    );
    const entries: Record<string, string>[] = [];
    for (let at = 0; at < words.length; at++) {
      const key = words[at]!;
      if (key === 'machine' || key === 'default') entries.push({});
      if (/^(machine|login|password|account)$/.test(key))
        Object.assign(entries.at(-1) ?? {}, { [key]: words[++at] });
    }
    const { login = user, password } =
      entries.find(
        ({ machine, login = user }) =>
          machine?.toLowerCase() === this.url.hostname && (user === '' || login === user),
      ) ?? {};
    return password === undefined ? null : basic(login, password);
  }

  /** From `~/.git-credentials` and its like: a URL with name and password on each line. */
  private stored(): GitLogin | null {
    const { env } = this.config.place;
    const files = [
      join(userHomeFolder(env), '.git-credentials'),
      join(userConfigDir(env), 'git/credentials'),
    ];
    const lines = files.flatMap((file) => readSettingsFile(file)?.split(/\r?\n/) ?? []);
    for (const line of lines) {
      // Git also encodes the colon before a port.
      const text = line.replace(/%3a(?=\d+(\/|$))/i, ':');
      if (!URL.canParse(text)) continue;
      const { origin, username, password } = new URL(text);
      const isUser = this.url.username === '' || this.url.username === username;
      if (origin === this.url.origin && isUser)
        return basic(unescapeUrlPart(username), unescapeUrlPart(password));
    }
    return null;
  }
}

function basic(username: string, password: string): GitLogin {
  const encoded = Buffer.from(`${username}:${password}`).toString('base64');
  return { authorization: `Basic ${encoded}`, record: null };
}
