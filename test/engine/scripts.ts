/** Starts scripts for tests of engines, and plays their worker. */
import assert from 'node:assert/strict';
import type {
  Engine,
  Execution,
  Program,
  RecordedStep,
  ExecutionInput,
  Step,
  ExecutionState,
} from '../../src/jobs/engine/engine.js';

export type Files = Readonly<Record<string, string>>;

/** A program whose entry is `job.js`. Text alone is the body of its default function. */
export function programOf(source: string | Files, input: unknown = {}): Program {
  const files =
    typeof source === 'string'
      ? { 'job.js': `export default async function (job, input) {\n${source}\n}` }
      : source;
  const bytes = Object.entries(files).map(([path, text]) => [path, Buffer.from(text)]);
  return { entry: 'job.js', files: Object.fromEntries(bytes), input };
}

export function startOf(
  source: string | Files,
  more: Partial<ExecutionInput> & { input?: unknown } = {},
): ExecutionInput {
  const { input, ...rest } = more;
  return {
    program: programOf(source, input),
    seed: 'a seed',
    startMs: 1_000,
    records: [],
    ...rest,
  };
}

export function answer(step: Step, result: unknown = null, timeMs = 2_000): RecordedStep {
  return { ...step, timeMs, result };
}

export function fault(step: Step, message: string, more: object = {}): RecordedStep {
  return { ...step, timeMs: 2_000, error: { name: 'CommandFailed', message, ...more } };
}

export function stepsOf(turn: ExecutionState): readonly Step[] {
  assert.equal(turn.state, 'waits', JSON.stringify(turn));
  return turn.steps;
}

/** Answers each step at once, in order, with what `results` gives for it. */
export async function play(
  execution: Execution,
  results: (step: Step) => unknown = () => null,
): Promise<{ readonly turn: ExecutionState; readonly records: readonly RecordedStep[] }> {
  const records: RecordedStep[] = [];
  let turn = execution.first;
  while (turn.state === 'waits') {
    const given = turn.steps.map((step) => answer(step, results(step), 2_000 + step.step));
    assert.ok(given.length > 0, 'the script waits for nothing');
    records.push(...given);
    turn = await execution.next(given);
  }
  return { turn, records };
}

/** The end of a script that asks for no steps. */
export async function endOf(
  engine: Engine,
  source: string | Files,
  input?: unknown,
): Promise<ExecutionState> {
  const execution = await engine.start(startOf(source, { input }));
  return (await play(execution)).turn;
}
