/** The connections of a warm workspace between two commands. */
import { statSync } from 'node:fs';
import { orNull, tryOr } from '../../core/errors.js';
import { userHomeFolder } from '../../node/home.js';
import { readHostSettings } from '../../node/ssh/hostSettings.js';
import { needsCurrentFolder } from '../../node/ssh/sshRoute.js';
import { SYSTEM } from '../../node/system/current.js';
import { settingOf, type Config } from '../../repo/config/api.js';
import { linkPoolOf, type LinkKeeper } from '../remotes/connect/linkPool.js';
import type { OutgoingLink } from '../remotes/connect/outgoingLink.js';
import { sshCommand } from '../remotes/connect/sshCall.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** Shells change these from one command to the next. */
const PASSING = /^(_|PWD|OLDPWD|SHLVL|COLUMNS|LINES)$/;

/** A drive can't be ejected while ssh runs in a folder there. That of `/` or the home is in use anyway. */
function wouldSshHoldDrive(context: Context, config: Config): boolean {
  return tryOr(true, () => {
    if (!needsCurrentFolder(sshCommand(context, config).words)) return false;
    const [here, ...fixed] = [context.cwd, '/', userHomeFolder(context.env)].map(
      (folder) => statSync(folder, { throwIfNoEntry: false })?.dev,
    );
    return !fixed.includes(here);
  });
}

/** What `ssh -G` prints for a remote. Empty for a remote without SSH, and null if it is unknown. */
type Destination = string | null;

/** One command's view of the remotes. */
interface Command {
  readonly context: Context;
  readonly config: Config;
  readonly root: string;
  /** Whether each link may be used. */
  readonly checks: Map<string, Promise<boolean>>;
  /** Read before each link is used or made. */
  readonly destinations: Map<string, Destination>;
}

async function destinationOf({ context, config, root }: Command, url: string) {
  const target = endpointOrNull(url, root)?.ssh ?? null;
  if (target === null) return '';
  const command = orNull(() => sshCommand(context, config));
  return (command && (await readHostSettings(command, target)))?.printed ?? null;
}

export class KeptLinks implements LinkKeeper {
  idleMs = 0;
  private readonly byUrl = new Map<string, { link: OutgoingLink; destination: Destination }>();
  /** Null between commands, so that nothing here keeps a repository in memory. */
  private command: Command | null = null;
  private madeWith = '';
  private keepsSsh = false;
  private isClosed = false;

  /** The addresses to which a connection is open. */
  get urls(): readonly string[] {
    return [...this.byUrl.keys()].filter((url) => this.has(url));
  }

  /** Offers the links to a command, unless it would make other ones. Gets them back when it ends. */
  attach({ replica, location: { root } }: Repository, context: Context, idleMs: number): void {
    const { config } = replica;
    const variables = Object.entries(context.env).filter(([name]) => !PASSING.test(name));
    const madeWith = JSON.stringify([config, variables.sort()]);
    if (madeWith !== this.madeWith) this.closeLinks();
    [this.madeWith, this.idleMs] = [madeWith, idleMs];
    this.command = { context, config, root, checks: new Map(), destinations: new Map() };
    // A user who has limited how long a login stays open means these, too.
    const isLimited =
      'core.sshPersist' in config.settings && settingOf(config, 'core.sshPersist') * 1_000 < idleMs;
    this.keepsSsh =
      SYSTEM.programs.sharesSshLogins && !isLimited && !wouldSshHoldDrive(context, config);
    linkPoolOf(replica).keeper = this;
  }

  /** Call this when the command has closed its repository. */
  detach(): void {
    this.command = null;
  }

  wants(url: string): boolean {
    const endpoint = this.command && !this.isClosed ? endpointOrNull(url, this.command.root) : null;
    return endpoint !== null && (endpoint.ssh === null ? endpoint.isDirect : this.keepsSsh);
  }

  has(url: string): boolean {
    return this.byUrl.get(url)?.link.takesSessions === true;
  }

  /**
   * Whether a link is there, answers, and leads to where a new one would. The machine may have slept,
   * and any file of the SSH settings may have changed. Closes a link that fails.
   */
  async isAlive(url: string): Promise<boolean> {
    const { command } = this;
    if (command === null || !(this.has(url) || this.wants(url))) return false;
    return command.checks.getOrInsertComputed(url, async () => {
      const kept = this.byUrl.get(url);
      const [destination, hasAnswered] = await Promise.all([
        destinationOf(command, url),
        kept?.link.answersPing(),
      ]);
      command.destinations.set(url, destination);
      const isAlive = hasAnswered === true && destination === kept?.destination;
      if (!isAlive) kept?.link.close();
      return isAlive;
    });
  }

  async take(url: string): Promise<OutgoingLink | null> {
    const link = (await this.isAlive(url)) && this.has(url) ? this.byUrl.get(url)!.link : null;
    this.byUrl.delete(url);
    return link;
  }

  keep(url: string, link: OutgoingLink): void {
    const destination = this.command?.destinations.get(url) ?? null;
    this.byUrl.get(url)?.link.close();
    if (destination === null) link.close();
    else this.byUrl.set(url, { link, destination });
  }

  close(): void {
    this.isClosed = true;
    this.closeLinks();
  }

  closeLinks(): void {
    for (const { link } of this.byUrl.values()) link.close();
    this.byUrl.clear();
  }
}
