/** Submits a command or a script as a job. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../../cli/command.js';
import { findObstacle } from '../../jobs/client/explainWaits.js';
import { findClearedKey, type ClearedKey } from '../../jobs/client/clearedKeys.js';
import { jobPath } from '../../jobs/client/load.js';
import { jobStatusByName, stateText, type JobStatus } from '../../jobs/client/control.js';
import { packProgram } from '../../jobs/client/program.js';
import {
  checkCommand,
  checkExecuteRight,
  checkScriptPath,
  commandJobSpec,
  dependenciesOf,
  parseEnvAssignment,
  randomJobName,
  scriptJobSpec,
  submitJobFile,
  waitsForOtherJobs,
  type JobSubmission,
  type JobSpecValue,
} from '../../jobs/client/submit.js';
import { checkStateOptions, stateSpecOf } from '../../jobs/client/storedState.js';
import type { JobStateSpec } from '../../jobs/model/job.js';
import { firstFew } from '../../core/text/firstFew.js';
import { warnEvenIfQuiet } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { revisionUpTo } from '../../cli/options/revisionArgument.js';
import { frontierNow, includesAll } from '../../repo/history/api.js';
import { fileHasUnsentChanges } from '../../app/remotes/remotes.js';
import { jobExitStatus } from '../../jobs/client/wait.js';
import { waitAndShowOutput } from '../../cli/render/jobWait.js';
import { isWasmPath } from '../../jobs/engine/engine.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { askingAboutSecrets } from '../../app/workspace/secretQuestions.js';
import { secretFlags } from '../../cli/options/commitCommand.js';
import { noteOwnBuild } from '../../jobs/builds/ownBuilds.js';
import { buildToRunOn } from '../../jobs/builds/stateOfBuilds.js';
import { findJobOrThrow, ownJobOrName } from '../../jobs/client/findByName.js';
import { DEFAULT_QUEUE } from '../../jobs/client/parseSpec.js';
import { triggerJobSpec } from '../../jobs/triggers/triggerSpec.js';
import { writersWithoutExecute } from '../../jobs/triggers/status.js';
import { isWatched } from '../../jobs/triggers/changes.js';
import type { Replica } from '../../repo/replica.js';
import type { CommandContext } from '../../cli/context.js';
import { cancellingOnSignal } from '../../jobs/client/cancelOnSignal.js';
import { isTrigger, type LoadedTrigger } from '../../jobs/client/triggerFile.js';

interface SubmitResult extends JobStatus {
  /** False if a job with this key existed already. */
  readonly created: boolean;
  /** Present if that job has ended and was cleared away. */
  readonly cleared?: true;
}

const NOT_FOR_TRIGGERS = ['at', 'after', 'wait'];

export default class JobSubmit extends WnCommand<typeof JobSubmit, SubmitResult> {
  static override readonly summary = 'Submit a command or script to workers';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Writes the job to the file jobs/NAME.md. A worker (wn worker) on any machine of the ' +
    'workspace runs it in the workspace’s folder. Workers take the job with the highest priority ' +
    'first, then the oldest.\n\n' +
    'Write the command after --. No shell reads it; if you need one, write -- sh -c "…".\n\n' +
    'With --at, each attempt gets a fresh folder with exactly the files of that revision, except ' +
    'jobs/. Use it for builds and tests. Over those files, it gets the outputs of the jobs in --after. ' +
    'With --after, HEAD means the sources of that build, and @ the newest. ' +
    'After exit code 0, the job keeps the files at each --output, for wn job output and --after. The worker also commits them, and deletes the built files that the command has removed. ' +
    'It commits none if the path is ignored, has a link, or has a later build or a person’s edit. ' +
    'The job fails if nothing is at an --output, or a file there looks like a secret or has an ignore rule of its own.\n\n' +
    'With --on or --daily, the job is a trigger: it stays, and creates the runs NAME-1, NAME-2 and so on. A run is a job ' +
    'with --at, whose folder has only the paths of --on, and whose outputs stay in its record. Its command gets its number in WN_RUN. ' +
    'With --on, the first run starts at once, and another after each change of those paths. With --daily, there is one run each day, and --on only chooses its files. ' +
    'A run waits while those paths have a conflict, or a commit whose author lacks the right execute: see wn job approve. ' +
    'Creating a trigger needs the consensus group. To change one, cancel it, and submit it again.\n\n' +
    'A script is a JavaScript file such as release.js. Each of its steps is recorded: if its worker ' +
    'dies, another continues after the last one. wn stores the script and its imports with the ' +
    'job, so you can edit them at once.\n\n' +
    'A compiled module (WASI preview 1, such as resize.wasm) reaches the machine only through a script’s steps. It ' +
    'gets the files and folders that its arguments name, and the variables of --env. If it ends ' +
    'with exit code 0, the worker commits the files that it wrote.\n\n' +
    'You can submit offline: the job leaves with the next sync. With --key, the consensus group ' +
    'makes the job unique instead. A second submit with the same key returns the first job, and ' +
    'created is false. That also holds after a rule in wn.yaml has cleared the job away.\n\n' +
    'Both the submitting device and the worker’s device need the execute right: wn member set NAME --act ' +
    'write,strong,execute.\n\n' +
    'With --wait, wn sends the job, waits for it, and exits with the command’s exit code, or with ' +
    '1 if it has none, or if the job can’t start because of a job in its --after. After Ctrl-C at a terminal, the job goes on. Without a terminal, SIGINT or SIGTERM cancels the job, unless it has a --key. ' +
    'wn shows the job’s output as it comes, in a pipe on stderr. With --json, --get or --quiet, a ' +
    'failure prints the last 20 lines to stderr instead.';
  static override readonly args = {
    program: Args.string({
      multiple: true,
      description:
        'Instead of a command: a JavaScript file, or a compiled module (WASI) with its arguments.',
    }),
  };
  static override readonly flags = {
    input: Flags.string({
      multiple: true,
      helpValue: 'K=V',
      description: 'A value for the script, which gets all of them as an object of texts.',
    }),
    at: Flags.revision({
      description: 'Run the command on the files of this revision, such as HEAD or a tag.',
    }),
    on: Flags.string({
      multiple: true,
      helpValue: 'PATH',
      exclusive: NOT_FOR_TRIGGERS,
      description: 'Run the command whenever this file or folder has changed.',
    }),
    daily: Flags.string({
      helpValue: 'HH:MM',
      exclusive: NOT_FOR_TRIGGERS,
      description: 'Run the command each day at this time, in this machine’s time zone.',
    }),
    'trust-writers': Flags.boolean({
      description:
        'Run the commits of all writers without an approval. Each writer can then run code on the workers.',
    }),
    output: Flags.string({
      multiple: true,
      helpValue: 'PATH',
      description:
        'With --at or --on: keep what the command writes to this file or folder. The path begins at your current folder, but the command starts at the top.',
    }),
    name: Flags.string({
      helpValue: 'NAME',
      description:
        'The job’s name. Default: the name of the program with a random suffix, which other commands let you leave out.',
    }),
    key: Flags.string({
      helpValue: 'NAME',
      description: 'A unique name: a second submit with it returns the first job.',
      exclusive: ['name'],
    }),
    queue: Flags.string({
      helpValue: 'NAME',
      description: `Only workers of this queue take the job (${DEFAULT_QUEUE}).`,
    }),
    priority: Flags.integer({
      helpValue: 'N',
      description: 'Workers take the highest number first (0).',
    }),
    after: Flags.string({
      multiple: true,
      helpValue: 'JOB',
      description: 'Start only after this job has succeeded.',
    }),
    timeout: Flags.string({
      helpValue: 'DURATION',
      description: 'Stop an attempt after this time and count it as failed.',
    }),
    retries: Flags.integer({
      min: 0,
      helpValue: 'N',
      description: 'Repeat a failed job up to N times, after 1 s, 4 s, 16 s, … (0).',
    }),
    env: Flags.string({
      multiple: true,
      helpValue: 'K=V',
      description: 'Set an environment variable. No secrets: every member can read it.',
    }),
    ...secretFlags,
    wait: Flags.boolean({ description: 'Wait until the job has ended.' }),
  };
  static override readonly trailing = 'COMMAND';
  static override readonly examples = [
    'wn job submit --at HEAD -- make test',
    'wn job submit --at HEAD --output dist -- make dist',
    'wn job submit --name backup -- ./backup.sh',
    'wn job submit --name ci --on src --on Makefile -- make test',
    'wn job submit --name nightly --daily 03:00 -- ./nightly.sh',
    'wn job submit release.js --input version=1.4',
    'wn job submit resize.wasm photo.jpg',
    'wn job submit --wait --retries 2 --timeout 10m -- ./deploy.sh staging',
    'wn job submit --key report-2026-11 --queue builds -- ./report.sh',
  ];
  static override readonly result =
    '{job, path, state, waits?, attempt, command, queue, priority, created, cleared?}';

  protected async execute(): Promise<Outcome<SubmitResult>> {
    const [script] = this.args.program ?? [];
    const command = script === undefined ? this.trailing : [script];
    this.checkLine(command);
    const repository = await this.repository();
    const { replica } = repository;
    checkExecuteRight(replica);
    const { key, wait } = this.flags;
    const name = this.flags.name ?? key ?? randomJobName(replica, command);
    const state = await this.stateSpec(repository);
    const trigger = await this.triggerSpec(repository, command);
    const created = await askingAboutSecrets(
      this.context,
      this.flags.force,
      async (takesSecrets) => {
        const work =
          script === undefined
            ? { run: trigger ?? commandJobSpec(replica, command, this.flags, state), program: null }
            : await this.packed(repository, takesSecrets);
        const job = { name, isKey: key !== undefined, timeoutMs: STRONG_TIMEOUT_MS, takesSecrets };
        return submitJobFile(this.context, repository, { ...job, ...work });
      },
    );
    const cleared = created ? null : findClearedKey(replica, name);
    if (cleared !== null) return this.clearedResult(name, command, cleared);
    const found = findJobOrThrow(replica, ownJobOrName(replica, name));
    await noteOwnBuild(replica, found);
    const shown = (): SubmitResult => {
      return { ...jobStatusByName(replica, found, this.context.clock.wallMs()), created };
    };
    if (isTrigger(found)) {
      if (created) await this.explainApprovals(replica, found);
      return shown();
    }
    if (!wait) {
      const obstacle = findObstacle(replica, found);
      if (obstacle !== null) await this.notice(`${name} can’t start: ${obstacle.text}`);
      const isHereOnly = await fileHasUnsentChanges(replica, shown().path);
      if (isHereOnly) await this.notice(say`workers elsewhere get it with the next ${wn('sync')}`);
      return shown();
    }
    await this.notice(shown().path);
    const isValueAsked = this.flags.get !== undefined;
    const waitIn = (context: CommandContext) =>
      waitAndShowOutput(context, repository, found, isValueAsked);
    // Another caller may be waiting for a job with a key.
    const endsWithCaller = key === undefined && !this.context.canAsk;
    const { exit, message } = await (endsWithCaller
      ? cancellingOnSignal(this.context, repository, found, waitIn)
      : waitIn(this.context));
    return new ResultWithExitCode(shown(), exit, message, 'failed');
  }

  private get isTrigger(): boolean {
    return (this.flags.on ?? this.flags.daily) !== undefined;
  }

  private async triggerSpec(
    repository: Repository,
    command: readonly string[],
  ): Promise<JobSpecValue | null> {
    if (!this.isTrigger) return null;
    const { on, daily, output = [], 'trust-writers': trustsWriters = false } = this.flags;
    await repository.flush();
    // A mistyped path would never change.
    const paths = on?.flatMap((path) => repository.existing([path]) ?? ['']) ?? [''];
    await this.warnOfUncommitted(repository, paths, 'the runs won’t get');
    const options = {
      name: this.flags.name ?? this.flags.key,
      paths,
      daily,
      trustsWriters,
      output: output.map((path) => repository.newPath(path)),
    };
    return triggerJobSpec(repository.replica, command, options, this.flags);
  }

  private async explainApprovals(replica: Replica, found: LoadedTrigger): Promise<void> {
    const writers = found.job.trigger.trustsWriters ? [] : writersWithoutExecute(replica, found);
    if (writers.length === 0) return;
    await this.notice(
      `after a commit by ${firstFew(writers)}, the next run waits for an approval; a trigger with --trust-writers wouldn’t wait`,
    );
  }

  private async warnOfUncommitted(
    { own }: Repository,
    paths: readonly string[],
    lack: string,
  ): Promise<void> {
    const changed = (await own.status()).changes
      .map(({ path }) => path)
      .filter((path) => isWatched(path, paths));
    if (changed.length > 0)
      await warnEvenIfQuiet(
        this.context,
        `warning: ${lack} your uncommitted changes: ${firstFew(changed)}`,
      );
  }

  private async packed(
    repository: Repository,
    takesSecrets: boolean,
  ): Promise<Pick<JobSubmission, 'run' | 'program'>> {
    const { replica, location } = repository;
    const [script = '', ...words] = this.args.program ?? [];
    const path = repository.path(script);
    const args = [...words, ...this.trailing];
    const { input: inputs = [] } = this.flags;
    const input = isWasmPath(path) ? args : Object.fromEntries(inputs.map(parseEnvAssignment));
    const folder = pathInside(location.root, this.context.cwd) ?? '';
    const isAfterOthers = waitsForOtherJobs(replica, this.flags);
    const ignored = new Set<string>();
    const onIgnored = (file: string): void => void ignored.add(file);
    const call = { args, folder, isAfterOthers, onIgnored, takesSecrets };
    const program = await packProgram(repository, path, call);
    for (const file of ignored)
      await this.notice(`${file} is ignored, but every member can read it in this job`);
    return { run: scriptJobSpec(replica, path, program, input, this.flags), program };
  }

  private async stateSpec(repository: Repository): Promise<JobStateSpec | null> {
    const { at, output = [] } = this.flags;
    if (at === undefined) return null;
    const { replica } = repository;
    await repository.flush();
    const revision = await revisionUpTo(this.context, replica, at);
    const paths = output.map((path) => repository.newPath(path));
    const spec = stateSpecOf(repository, at, revision, paths);
    const build = at === 'HEAD' ? buildToRunOn(replica, dependenciesOf(replica, this.flags)) : null;
    if (build !== null) {
      const { name, at: ofBuild } = build.job;
      await this.notice(
        `it runs on the sources of ${name}, ${ofBuild!.revision}; for the newest, write --at @`,
      );
      return { ...ofBuild!, output: paths };
    }
    const isPresent = !revision.tag && includesAll(revision.frontier, frontierNow(replica.history));
    if (isPresent) await this.warnOfUncommitted(repository, [''], 'the job won’t get');
    return spec;
  }

  private clearedResult(
    job: string,
    command: readonly string[],
    { state, attempt, exit }: ClearedKey,
  ): Outcome<SubmitResult> {
    const { queue = DEFAULT_QUEUE, priority = 0, wait } = this.flags;
    const last: JobStatus = { job, path: jobPath(job), state, attempt, command, queue, priority };
    const result = { ...last, created: false, cleared: true } as const;
    if (!wait) return result;
    const status = jobExitStatus({ name: job, state }, exit, null);
    return new ResultWithExitCode(result, status.exit, status.message, 'failed');
  }

  private checkLine(command: readonly string[]): void {
    const [script, ...words] = this.args.program ?? [];
    if (script === undefined) checkCommand(command);
    else checkScriptPath(script);
    this.checkTriggerFlags(script !== undefined);
    const hasState = this.flags.at !== undefined || this.isTrigger;
    const hasOutput = this.flags.output !== undefined;
    checkStateOptions({ hasState, hasOutput, isScript: script !== undefined }, [
      '--at',
      '--output',
    ]);
    const isScript = script !== undefined && !isWasmPath(script);
    if (isScript && words.length + this.trailing.length > 0) {
      const named = [...words, ...this.trailing].map((word) =>
        word.includes('=') ? word : `NAME=${word}`,
      );
      const input = [...(this.flags.input ?? []), ...named];
      throw new WnError('usage', 'a script gets its values by name', {
        safe: 'nothing was submitted',
        hint: say`write ${corrected('job submit', { args: [script], flags: { input } })}`,
      });
    }
    if (!isScript && this.flags.input !== undefined) {
      throw new WnError('usage', '--input is for scripts', {
        safe: 'nothing was submitted',
        hint: 'give a command its values as words, or with --env K=V',
      });
    }
  }

  private checkTriggerFlags(isScript: boolean): void {
    const { name, key, 'trust-writers': trustsWriters } = this.flags;
    const refuse = (message: string, hint: UserText): never => {
      throw new WnError('usage', message, { safe: 'nothing was submitted', hint });
    };
    if (trustsWriters && !this.isTrigger)
      refuse('--trust-writers is for triggers', 'add --on PATH or --daily HH:MM');
    if (this.isTrigger && isScript)
      refuse(
        'a trigger runs a command, because a script would see files that nobody has approved',
        'write the command after --',
      );
    if (this.isTrigger && (name ?? key) === undefined)
      refuse(
        'a trigger needs a name for its runs',
        say`such as: ${corrected('job submit', { flags: { name: this.flags.daily ? 'nightly' : 'ci' } })}`,
      );
  }

  protected render(result: SubmitResult, out: TextOutput): void {
    const { path, state, created, cleared } = result;
    const known = created
      ? ''
      : ` (it was there already${cleared ? ', and was cleared away' : ''})`;
    out.line`${out.style.bold(path)}: ${created && !this.isTrigger ? state : stateText(result)}${known}`;
  }
}
