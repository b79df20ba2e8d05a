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
  readonly id?: string;
  readonly if?: string;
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
  /** The unpacked tree of `OWNER/wn@TAG`. Other actions do nothing here, except for setup-node. */
  readonly action: string;
  /** The runner's own environment. An older Node.js comes before its `PATH`. */
  readonly env: Values;
  /** The value of each expression, such as `secrets.WN_TICKET`. */
  readonly context: Values;
}

/** ScriptHandlerHelpers and ScriptHandler: the arguments for `shell: bash`, and for no `shell`. */
const BASH = ['--noprofile', '--norc', '-e', '-o', 'pipefail'];
const DEFAULT_SHELL = ['-e'];

/** Older than wn needs, as on GitHub's runners. */
export const RUNNER_NODE = 22;

/** Makes a folder with `node` and `npm` that report this major version. Only the version is simulated. */
function installNode(folder: string, major: number): string {
  fs.mkdirSync(folder, { recursive: true });
  const write = (name: string, line: string): void =>
    fs.writeFileSync(join(folder, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  const pretend = `Object.defineProperty(process.versions, "node", { value: "${major}.0.0" })`;
  const flag = major < 26 ? `--import 'data:text/javascript,${pretend}'` : '';
  write('node', `exec '${process.execPath}' ${flag} "$@"`);
  write('npm', `echo npm of ${major}`);
  return folder;
}

function evaluate(values: Values = {}, context: Values): Values {
  const valueOf = (_: string, name: string): string => context[name] ?? '';
  return Object.fromEntries(
    Object.entries(values).map(([key, text]) => [
      key,
      String(text).replace(/\$\{\{ (\S+) \}\}/g, valueOf),
    ]),
  );
}

export class GitHubJob {
  /** What readers of the job's page see. */
  log = '';
  /** The versions that setup-node has installed. */
  readonly installed: number[] = [];
  private readonly ownNode: string;
  private readonly masks: string[] = [];
  private path: readonly string[] = [];
  private readonly variables: Record<string, string> = {};

  constructor(private readonly options: JobOptions) {
    this.ownNode = installNode(join(options.temp, 'usr-local-bin'), RUNNER_NODE);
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
      else if (step.uses?.startsWith('actions/setup-node@'))
        this.setUpNode(evaluate(step.with, context));
    }
  }

  /** As `src/main.ts` of actions/setup-node 7.2.0, whose cache of npm's packages needs a lock file. */
  private setUpNode(inputs: Values): void {
    const has = (name: string): boolean => fs.existsSync(join(this.options.workspace, name));
    if (inputs['package-manager-cache'] !== 'false' && has('package.json'))
      assert.ok(has('package-lock.json'), 'Dependencies lock file is not found');
    const major = Number(inputs['node-version']);
    this.installed.push(major);
    this.addPath(installNode(join(this.options.temp, `tool-cache/${major}/bin`), major));
  }

  /** AddPathFileCommand: later folders come first, and no folder is there twice. */
  private addPath(folder: string): void {
    this.path = [folder, ...this.path.filter((each) => each !== folder)];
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
      if (step.if !== undefined) {
        const [, name = '', value] = /^(\S+) == '(.*)'$/.exec(step.if)!;
        if (context[name] !== value) continue;
      }
      if (step.uses !== undefined) {
        assert.match(step.uses, /^actions\/setup-node@/);
        this.setUpNode(evaluate(step.with, context));
        continue;
      }
      assert.equal(step.shell, 'bash', 'a step of an action must name its shell');
      const own = evaluate(step.env, context);
      const outputs = await this.runScript(step, { ...env, ...own, GITHUB_ACTION_PATH: action });
      for (const [name, value] of Object.entries(outputs))
        context[`steps.${step.id}.outputs.${name}`] = value;
    }
  }

  /** FileCommandManager: each step gets new, empty files for its commands. Returns its outputs. */
  private async runScript({ run = '', shell }: Step, own: Values): Promise<Values> {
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
      PATH: [...this.path, this.ownNode, ofRunner['PATH']].join(':'),
      CI: 'true',
      GITHUB_ACTIONS: 'true',
      GITHUB_ENV: file('env'),
      GITHUB_OUTPUT: file('output'),
      GITHUB_PATH: file('path'),
      RUNNER_TEMP: temp,
    };
    const args = [...(shell === 'bash' ? BASH : DEFAULT_SHELL), file('step.sh', run)];
    const child = spawn('bash', args, { cwd: workspace, env });
    child.stdin.end();
    const { status, stdout, stderr } = await finished(child);
    for (const line of (stdout + stderr).match(/.+/g) ?? []) this.readOutput(line);
    if (status !== 0) throw new Error(`a step has failed with ${status}:\n${this.log}`);
    for (const line of fs.readFileSync(env.GITHUB_PATH, 'utf8').match(/.+/g) ?? [])
      this.addPath(line);
    Object.assign(this.variables, this.readValues(env.GITHUB_ENV));
    return this.readValues(env.GITHUB_OUTPUT);
  }

  /** EnvFileKeyValuePairs: `NAME=VALUE`, or `NAME<<END`, lines, and `END`. */
  private readValues(file: string): Values {
    const text = fs.readFileSync(file, 'utf8');
    const entry = /^([^=<\n]+)(?:=(.*)|<<(.+)\n([^]*?)\n\3)$/gm;
    assert.equal(text.replace(entry, '').trim(), '', `${file} has an invalid line`);
    return Object.fromEntries(
      text.matchAll(entry).map(([, name = '', line, , lines]) => [name, line ?? lines!]),
    );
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
