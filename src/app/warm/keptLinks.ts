/** The connections of a warm workspace between two commands. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { getOrInsert } from '../../core/collections.js';
import { tryOr } from '../../core/errors.js';
import { userHomeFolder } from '../../node/home.js';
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

/** A drive can't be ejected while ssh runs in a folder there. Nobody ejects that of `/` or the home. */
function wouldSshHoldDrive(context: Context, config: Config): boolean {
  return tryOr(true, () => {
    if (!needsCurrentFolder(sshCommand(context, config).words)) return false;
    const [here, ...fixed] = [context.cwd, '/', userHomeFolder(context.env)].map(
      (folder) => statSync(folder, { throwIfNoEntry: false })?.dev,
    );
    return !fixed.includes(here);
  });
}

export class KeptLinks implements LinkKeeper {
  idleMs = 0;
  private readonly byUrl = new Map<string, OutgoingLink>();
  /** Whether each link has answered since the current command began. */
  private readonly checks = new Map<string, Promise<boolean>>();
  private readonly answered = new Set<string>();
  private madeWith = '';
  private keepsSsh = false;
  private root = '';
  private isClosed = false;

  /** Offers the links to a command, unless it would make other ones. Gets them back when it ends. */
  attach({ replica, location }: Repository, context: Context, idleMs: number): void {
    const [{ config }, { env }] = [replica, context];
    const variables = Object.entries(env).filter(([name]) => !PASSING.test(name));
    const sshConfig = join(userHomeFolder(env), '.ssh/config');
    const changedMs = tryOr(null, () => statSync(sshConfig, { throwIfNoEntry: false })?.ctimeMs);
    const madeWith = JSON.stringify([config, variables.sort(), changedMs]);
    if (madeWith !== this.madeWith) this.closeLinks();
    [this.madeWith, this.root, this.idleMs] = [madeWith, location.root, idleMs];
    this.checks.clear();
    this.answered.clear();
    // A user who has limited how long a login stays open means these, too.
    const isLimited =
      'core.sshPersist' in config.settings && settingOf(config, 'core.sshPersist') * 1_000 < idleMs;
    this.keepsSsh =
      SYSTEM.programs.sharesSshLogins && !isLimited && !wouldSshHoldDrive(context, config);
    linkPoolOf(replica).keeper = this;
  }

  wants(url: string): boolean {
    const endpoint = this.isClosed ? null : endpointOrNull(url, this.root);
    return endpoint !== null && (endpoint.ssh === null ? endpoint.isDirect : this.keepsSsh);
  }

  has(url: string): boolean {
    return this.byUrl.get(url)?.takesSessions === true;
  }

  /** The machine may have slept or changed its network, and the link wouldn't know yet. */
  isAlive(url: string): Promise<boolean> {
    return getOrInsert(this.checks, url, async () => {
      const link = this.byUrl.get(url);
      if (link === undefined) return false;
      if (await link.answersPing()) this.answered.add(url);
      else link.close();
      return this.answered.has(url);
    });
  }

  async pingAll(): Promise<void> {
    await Promise.all([...this.byUrl.keys()].map((url) => this.isAlive(url)));
  }

  hasAnswered(url: string): boolean {
    return this.answered.has(url);
  }

  async take(url: string): Promise<OutgoingLink | null> {
    const link = (await this.isAlive(url)) && this.has(url) ? this.byUrl.get(url)! : null;
    this.byUrl.delete(url);
    return link;
  }

  keep(url: string, link: OutgoingLink): void {
    this.byUrl.get(url)?.close();
    this.byUrl.set(url, link);
  }

  close(): void {
    this.isClosed = true;
    this.closeLinks();
  }

  closeLinks(): void {
    for (const link of this.byUrl.values()) link.close();
    this.byUrl.clear();
  }
}
