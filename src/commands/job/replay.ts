/** Replays a job's script with the recorded results of its steps, without carrying out any step. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { childProcessEngine } from '../../jobs/engineServer/chooseEngine.js';
import { findJobOrThrow, ownJobOrName } from '../../jobs/client/findByName.js';
import { packProgram } from '../../jobs/client/program.js';
import { replayJob, type ReplayResult } from '../../jobs/client/replay.js';
import { renderJobSteps } from '../../cli/render/steps.js';

export default class JobReplay extends WnCommand<typeof JobReplay, ReplayResult> {
  static override readonly summary = 'Run a script again on its recorded results';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Runs the last attempt of a script again without any effect: each step gets its recorded ' +
    'result. Shows the steps, and where the script stands with them.\n\n' +
    'With SCRIPT, it tries an edited script on the same results. That tells how the script would ' +
    'have gone on, and whether it still asks for the same steps.';
  static override readonly args = {
    job: Args.string({ required: true, description: "The job's name, or the path of its file." }),
    script: Args.string({ description: 'An edited script to try instead of the submitted one.' }),
  };
  static override readonly examples = ['wn job replay release', 'wn job replay release release.js'];
  static override readonly result =
    '{job, attempt, steps: [{step, call, args, started, ms?, result?, error?}], turn: {state, steps?, result?, error?}}';

  protected async execute(): Promise<ReplayResult> {
    const group = await this.group();
    const { repository } = group;
    const { job, script } = this.args;
    const found = findJobOrThrow(repository.replica, ownJobOrName(repository.replica, job));
    const edited =
      script === undefined ? null : await packProgram(repository, repository.path(script));
    const engine = childProcessEngine(this.context);
    try {
      return await replayJob(group, engine, found, edited);
    } finally {
      await engine.close();
    }
  }

  protected render({ steps, turn }: ReplayResult, out: TextOutput): void {
    renderJobSteps(steps, out);
    switch (turn.state) {
      case 'waits': {
        const next = turn.steps.map(({ step, call }) => `step ${step}, job.${call}`);
        out.line`next: ${next.length === 0 ? 'the open steps' : next.join('; ')}`;
        return;
      }
      case 'done':
        out.line`returns ${JSON.stringify(turn.result)}`;
        return;
      case 'failed':
        out.line`${out.style.red('fails')}: ${turn.error.stack ?? turn.error.message}`;
        return;
      case 'diverged':
        out.line`${out.style.red(`diverges at step ${turn.step}`)}: recorded ${turn.recorded}, asked for ${turn.asked}`;
    }
  }
}
