/** Runs jobs. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { checkExecuteRight } from '../jobs/client/submit.js';
import { findJobOrThrow } from '../jobs/client/findByName.js';
import { noJobDueError, Worker as JobWorker, type WorkerEvent } from '../jobs/worker/worker.js';
import { createSandbox } from '../jobs/worker/sandbox.js';
import { showHostPort } from '../app/remotes/connect/address.js';
import { parseListenAddress } from '../app/servers/listen.js';
import { deviceKey, openCurrentRepository } from '../app/workspace/repository.js';
import { parseLeaseMs, timeoutFlag } from '../cli/options/groupFlags.js';
import { JOB_DRAIN_MS_MAX, JOB_LEASE_MS } from '../jobs/model/limits.js';
import { commitDeviceIntroduction } from '../repo/introduction.js';
import { WnError } from '../core/errors.js';
import { parseDuration } from '../tree/fields/dates.js';
import { corrected } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { DEFAULT_QUEUE } from '../jobs/client/parseSpec.js';

/** A worker needs about this long to hear of the jobs that are due. */
const IDLE_EXIT_MS_MIN = 1_000;

function parseIdleMs(text: string): number {
  const ms = parseDuration(text);
  if (ms >= IDLE_EXIT_MS_MIN) return ms;
  throw new WnError('usage', 'the time must be at least 1s', {
    hint: say`no job was run; to stop after one job: ${corrected('worker', { flags: { 'idle-exit': null, once: true } })}`,
  });
}

export default class Worker extends WnCommand<typeof Worker, WorkerEvent> {
  static override readonly summary = 'Run submitted jobs';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Takes jobs that members submitted with wn job submit: the highest priority first, then the ' +
    'oldest. Workers that race for jobs choose among the oldest. It runs them in the workspace’s folder, as the user who started the worker. Only one ' +
    'worker runs a job. If that worker dies, another takes the job when the claim expires.\n\n' +
    'A worker runs only jobs from devices with the right execute, and reports others. Its own ' +
    'device needs that right, too.\n\n' +
    'The command gets the worker’s environment, and WN_JOB, WN_ATTEMPT, WN_TASK and WN_TOKEN. A trigger’s run also gets WN_RUN and WN_REVISION. Its ' +
    'log has a mask in place of the worker’s secret variables. The ' +
    'worker also syncs with the remotes, as wn sync --follow does. If an anchor decides, it hands ' +
    'out the jobs. A command then finds its own job at WN_TASK. The worker first fetches the other files ' +
    'in jobs/, unless the job or the worker has WN_JOB_FILES=own.\n\n' +
    'On SIGTERM or Ctrl-C, the worker finishes its running jobs and takes no more. On a second ' +
    'signal, it stops them and gives them back.';
  static override readonly flags = {
    queue: Flags.string({
      default: DEFAULT_QUEUE,
      helpValue: 'NAME',
      description: 'Take only jobs of this queue (default).',
    }),
    slots: Flags.integer({
      min: 1,
      default: 1,
      helpValue: 'N',
      description: 'Run up to N jobs at a time (1).',
    }),
    once: Flags.boolean({ description: 'Stop after one job. If none is due, exit with 4.' }),
    job: Flags.string({
      helpValue: 'NAME',
      description: 'Run only this job, of any queue, and stop. If it isn’t due, exit with 4.',
    }),
    'idle-exit': Flags.duration({
      exclusive: ['once', 'job'],
      parse: (text) => Promise.resolve(parseIdleMs(text)),
      description: 'Stop after this long without a job.',
    }),
    name: Flags.string({
      helpValue: 'NAME',
      description: 'The worker’s name in the jobs that it runs. Default: the name of the device.',
    }),
    for: Flags.duration({
      default: JOB_LEASE_MS,
      parse: (text) => Promise.resolve(parseLeaseMs(text)),
      description: 'If the worker is silent for this long, another takes its jobs (30s).',
    }),
    engine: Flags.string({
      helpValue: 'ADDRESS,…',
      description: 'Run scripts on these shared engines (wn engine) instead of an own one.',
    }),
    sandbox: Flags.boolean({
      description:
        'Confine commands with bubblewrap: they see only the workspace and the system’s folders, write only the workspace, and get neither wn’s logins nor this machine’s Unix sockets.',
    }),
    'sandbox-network': Flags.boolean({
      dependsOn: ['sandbox'],
      description: 'Let confined commands use the network.',
    }),
    'sandbox-read': Flags.string({
      multiple: true,
      dependsOn: ['sandbox'],
      helpValue: 'DIR',
      description: 'Let confined commands read this folder, too.',
    }),
    http: Flags.string({
      helpValue: 'HOST:PORT',
      description: 'Serve /healthz, /readyz and /metrics (Prometheus) at this address.',
    }),
    timeout: timeoutFlag,
  };
  static override readonly endless = true;
  static override readonly graceMs = JOB_DRAIN_MS_MAX;
  static override readonly examples = ['wn worker', 'wn worker --queue builds --slots 4'];
  static override readonly result =
    'a line for each step: {job, path, attempt, state, exit?, reason?}';

  protected async execute(): Promise<void> {
    const { queue, slots, name, for: leaseMs, timeout: timeoutMs } = this.flags;
    const { job, 'idle-exit': idleExitMs } = this.flags;
    const once = this.flags.once || job !== undefined;
    const { sandbox, 'sandbox-network': network, http, engine } = this.flags;
    const limits = { network, readable: this.flags['sandbox-read'] ?? [] };
    const repository = await openCurrentRepository(this.context);
    const { replica, signer, location } = repository;
    checkExecuteRight(replica);
    await commitDeviceIntroduction(replica, signer, this.context.lockTimeoutMs);
    const called = name ?? (await deviceKey(this.context)).name;
    const own = { queue, slots, once, job, idleExitMs, leaseMs, timeoutMs, name: called };
    const wish = engine === undefined ? own : { ...own, engine };
    const confined = sandbox ? await createSandbox(this.context, location, limits) : undefined;
    const print = (event: WorkerEvent): Promise<void> => this.print(event);
    const worker = new JobWorker(this.context, repository, wish, print, this.notice, confined);
    if (http !== undefined) {
      const { host, port } = await worker.serveStatus(parseListenAddress(http));
      await this.notice(`status at http://${showHostPort({ host, port })}/metrics`);
    }
    if (!once) {
      const how = sandbox ? 'confined' : 'not confined; see --sandbox';
      await this.notice(`waiting for jobs of the queue ${queue}; commands are ${how}`);
    }
    if ((await worker.run()) > 0 || !once) return;
    if (job !== undefined) findJobOrThrow(replica, job);
    throw noJobDueError(own);
  }

  protected render({ job, attempt, state, exit, reason }: WorkerEvent, out: TextOutput): void {
    const { style } = out;
    const paint =
      state === 'succeeded' ? style.green : state === 'running' ? style.cyan : style.yellow;
    const how = [exit === undefined ? '' : `exit ${exit}`, reason ?? ''].filter(
      (part) => part !== '',
    );
    out.line`${style.bold(job)} (${attempt}): ${paint(state)}${how.length > 0 ? `: ${how.join(', ')}` : ''}`;
  }
}
