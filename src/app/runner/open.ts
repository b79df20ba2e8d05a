/** Opens a workspace for one command with `--ticket`. */
import { CLAIM_AGAIN } from '../group/requests/refusals.js';
import { stopReasonOf } from '../../consensus/strong/draws.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { retry, isRefusedLogin } from '../../core/retry.js';
import { say, type UserText } from '../../core/phrase.js';
import { EXCHANGE_RETRY_POLICY } from '../remotes/exchangeOne.js';
import { notice, type Context } from '../workspace/context.js';
import type { RunnerAccess } from './access.js';
import { AnchorAccess, NeedsCopy } from './anchorAccess.js';
import { newTicketCommand, type Runner } from './identity.js';
import { removeFoldersOfKilledJobs } from '../../node/workDir/jobFolder.js';
import { markingOwnRelease } from './ownRelease.js';
import { StorageAccess } from './storageAccess.js';
import { TemporaryCopy } from './temporaryCopy.js';
import { checkedChange, checkedNewFile } from './secrets.js';

/** Runs `work`, and closes the access afterwards. */
export async function withRunnerAccess<T>(
  context: Context,
  runner: Runner,
  work: (access: RunnerAccess) => Promise<T>,
): Promise<T> {
  await removeFoldersOfKilledJobs();
  const access = new AnchorsOrCopy(context, runner);
  try {
    return await work(access);
  } catch (error) {
    throw error instanceof WnError ? wordedForRunner(runner, error) : error;
  } finally {
    await access.close();
  }
}

/** Asks the anchors. If they can't serve a call, turns to a storage or a temporary copy for good. */
class AnchorsOrCopy implements RunnerAccess {
  private readonly anchors: AnchorAccess;
  private copy: RunnerAccess | null = null;

  constructor(
    private readonly context: Context,
    private readonly runner: Runner,
  ) {
    this.anchors = new AnchorAccess(context, runner);
  }

  show: RunnerAccess['show'] = (...asked) => this.ask((access) => access.show(...asked));
  readFile: RunnerAccess['readFile'] = (...asked) =>
    this.ask((access) => access.readFile(...asked));
  setFields: RunnerAccess['setFields'] = async (change) => {
    const checked = await checkedChange(this, change);
    return this.ask((access) => access.setFields(checked));
  };
  create: RunnerAccess['create'] = async (file) => {
    const checked = checkedNewFile(file);
    return this.ask((access) => access.create(checked));
  };
  listTags: RunnerAccess['listTags'] = (...asked) =>
    this.ask((access) => access.listTags(...asked));
  moveTag: RunnerAccess['moveTag'] = (...asked) => this.ask((access) => access.moveTag(...asked));
  waitForServers: RunnerAccess['waitForServers'] = (wait) =>
    this.ask((access) => access.waitForServers(wait));
  claim: RunnerAccess['claim'] = (path, options) => {
    const { clock } = this.context;
    const untilMs = clock.monotonicMs() + options.waitMs;
    const leftMs = (): number => Math.max(0, untilMs - clock.monotonicMs());
    return this.ask(
      (access) => access.claim(path, { ...options, waitMs: leftMs() }),
      options.waitMs,
    );
  };
  renew: RunnerAccess['renew'] = (...asked) => this.ask((access) => access.renew(...asked));
  release: RunnerAccess['release'] = (token, timeoutMs) =>
    markingOwnRelease(this.context, token, () =>
      this.ask((access) => access.release(token, timeoutMs)),
    );

  async close(): Promise<void> {
    await Promise.all([this.anchors.close(), this.copy?.close()]);
  }

  /** A job that has `waitMs` to wait also waits for a server that is busy or away. */
  private async ask<T>(call: (access: RunnerAccess) => Promise<T>, waitMs = 0): Promise<T> {
    if (this.copy !== null) return call(this.copy);
    try {
      return await call(this.anchors);
    } catch (error) {
      if (!(error instanceof NeedsCopy)) throw error;
      if (error.message !== '')
        await notice(this.context, `making a temporary copy: ${error.message}`);
    }
    await this.anchors.close();
    const { context, runner } = this;
    const policy = { ...EXCHANGE_RETRY_POLICY, forMs: waitMs, signal: context.interruption.signal };
    this.copy =
      StorageAccess.of(context, runner) ??
      (await retry(context, policy, () => TemporaryCopy.open(context, runner)));
    return call(this.copy);
  }
}

/** Replaces advice that holds only for a device with one copy of its own. */
export function wordedForRunner(runner: Runner, error: WnError): WnError {
  const { code, message, details, result } = error;
  const reworded = (text: string, advice: UserText): WnError =>
    new WnError(code, text, { hint: advice, details, result, cause: error });
  if (code === 'unknown_outcome') {
    const next = 'running the command again is safe, but may skip a number, or meet its own claim';
    return reworded(message, `the group may have accepted it or not; ${next}`);
  }
  if (stopReasonOf(error) !== undefined) return error;
  // A storage's refusal of the login has its own advice, and so has the right to tag.
  if (code === 'denied' && !isRefusedLogin(error) && details['reason'] !== 'right_to_tag') {
    const text = details['reason'] === 'right' ? 'the ticket lacks the right for that' : message;
    const next = say`if the ticket is revoked or has too few rights, make a new one: ${newTicketCommand(runner, 'write,strong')}`;
    return reworded(text, safeAndNext('nothing was changed', next));
  }
  // An anchor's hint lacks the job's flags.
  if (code === 'fenced' && details['reason'] === 'fenced') return reworded(message, CLAIM_AGAIN);
  return details['reason'] === 'claimed'
    ? reworded(message, 'to wait for it, add --wait 10m')
    : error;
}
