/**
 * Runs the steps of a job as GitHub's runner does. The comments name the classes of actions/runner
 * (at 258d6c857) that have these rules.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { finished } from '../../support/program.js';

type Values = Readonly<Record<string, string>>;

export interface Step {
  readonly uses?: string;
  readonly with?: Values;
  readonly run?: string;
  readonly shell?: string;
  readonly env?: Values;
}

export interface JobOptions {
  /** The folder in which steps start. */
  readonly workspace: string;
  readonly temp: string;
  /** The unpacked tree of `OWNER/wn@TAG`. Other actions do nothing here. */
  readonly action: string;
  /** The runner's own environment. */
  readonly env: Values;
  /** The value of each expression, such as `secrets.WN_TICKET`. */
  readonly context: Values;
}

/** ScriptHandlerHelpers and ScriptHandler: the arguments for `shell: bash`, and for no `shell`. */
const BASH = ['--noprofile', '--norc', '-e', '-o', 'pipefail'];
const DEFAULT_SHELL = ['-e'];

function evaluate(values: Values = {}, context: Values): Values {
  const valueOf = (_: string, name: string): string => context[name] ?? '';
  return Object.fromEntries(
    Object.entries(values).map(([key, text]) => [key, text.replace(/\$\{\{ (\S+) \}\}/g, valueOf)]),
  );
}

export class GitHubJob {
  /** What readers of the job's page see. */
  log = '';
  private readonly masks: string[] = [];
  private readonly path: string[] = [];
  private readonly variables: Record<string, string> = {};

  constructor(private readonly options: JobOptions) {
    for (const [name, value] of Object.entries(options.context))
      if (name.startsWith('secrets.')) this.mask(value);
  }

  /** Throws with the log once a step fails. `env` is the job's. */
  async run(steps: readonly Step[], env?: Values): Promise<void> {
    const { context } = this.options;
    for (const step of steps) {
      const own = evaluate({ ...env, ...step.env }, context);
      if (step.run !== undefined) await this.runScript(step, own);
      else if (step.uses?.startsWith('OWNER/wn@'))
        await this.runAction(evaluate(step.with, context), own);
    }
  }

  /** CompositeActionHandler: its steps get the inputs only through expressions. */
  private async runAction(given: Values, env: Values): Promise<void> {
    const { action } = this.options;
    const { inputs, runs } = parse(fs.readFileSync(join(action, 'action.yml'), 'utf8'));
    assert.equal(runs.using, 'composite');
    for (const name of Object.keys(given)) assert.ok(name in inputs, `no input ${name}`);
    this.printValues(given);
    const context = Object.fromEntries(
      Object.entries(given).map(([name, value]) => [`inputs.${name}`, value]),
    );
    for (const step of runs.steps as Step[]) {
      assert.equal(step.shell, 'bash', 'a step of an action must name its shell');
      const own = evaluate(step.env, context);
      await this.runScript(step, { ...env, ...own, GITHUB_ACTION_PATH: action });
    }
  }

  /** FileCommandManager: each step gets new, empty files for its commands. */
  private async runScript({ run = '', shell }: Step, own: Values): Promise<void> {
    const { workspace, temp, env: ofRunner } = this.options;
    const folder = fs.mkdtempSync(join(temp, 'step-'));
    const file = (name: string, text = ''): string => {
      fs.writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    assert.doesNotMatch(run, /\$\{\{/, 'an expression in a script could inject commands');
    this.printValues({ ...this.variables, ...own });
    const env = {
      ...ofRunner,
      ...this.variables,
      ...own,
      PATH: [...this.path, ofRunner['PATH']].join(':'),
      CI: 'true',
      GITHUB_ACTIONS: 'true',
      GITHUB_ENV: file('env'),
      GITHUB_PATH: file('path'),
      RUNNER_TEMP: temp,
    };
    const args = [...(shell === 'bash' ? BASH : DEFAULT_SHELL), file('step.sh', run)];
    const child = spawn('bash', args, { cwd: workspace, env });
    child.stdin.end();
    const { status, stdout, stderr } = await finished(child);
    for (const line of (stdout + stderr).match(/.+/g) ?? []) this.readOutput(line);
    if (status !== 0) throw new Error(`a step has failed with ${status}:\n${this.log}`);
    // AddPathFileCommand: later folders come first.
    for (const line of fs.readFileSync(env.GITHUB_PATH, 'utf8').match(/.+/g) ?? [])
      this.path.unshift(line);
    this.readVariables(fs.readFileSync(env.GITHUB_ENV, 'utf8'));
  }

  /** EnvFileKeyValuePairs: `NAME=VALUE`, or `NAME<<END`, lines, and `END`. */
  private readVariables(text: string): void {
    const entry = /^([^=<\n]+)(?:=(.*)|<<(.+)\n([^]*?)\n\3)$/gm;
    for (const [, name = '', line, , lines] of text.matchAll(entry))
      this.variables[name] = line ?? lines!;
    assert.equal(text.replace(entry, '').trim(), '', 'GITHUB_ENV has an invalid line');
  }

  /** ActionCommand: a command's line isn't logged, and escapes three characters. */
  private readOutput(line: string): void {
    const data = /^\s*::add-mask::(.*)/.exec(line)?.[1];
    if (data === undefined) this.print(line);
    else this.mask(data.replace(/%(0D|0A|25)/g, decodeURIComponent));
  }

  /** AddMaskCommandExtension: the whole value and each of its lines. */
  private mask(value: string): void {
    const texts = [value, ...value.split(/[\r\n]/).map((line) => line.trim())];
    this.masks.push(...texts.filter((text) => text.trim() !== ''));
  }

  /** Handler.PrintActionDetails: before a step starts, the log shows its inputs and variables. */
  private printValues(values: Values): void {
    for (const [name, value] of Object.entries(values)) this.print(`  ${name}: ${value}`);
  }

  private print(line: string): void {
    this.log += `${this.masks.reduce((text, mask) => text.replaceAll(mask, '***'), line)}\n`;
  }
}
