/**
 * Lists a script's recorded steps, and replays the script: runs its code again with the recorded
 * results, without carrying out any step.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isWasmPath, type Engine, type ExecutionState, type Program } from '../engine/engine.js';
import type { StepRequest, BegunStep, EndedStep, StepHistory } from '../model/record.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { bytesOf } from '../engine/fileContent.js';
import { seekableBytes } from './attachments.js';
import type { LoadedJob } from './load.js';
import { loadProgram, unpackProgram, type PackedProgram } from './program.js';
import { loadStepHistory } from './recorder.js';

export interface JobStepResult extends Pick<StepRequest, 'step' | 'call' | 'args'> {
  readonly started: string;
  /** Missing as long as the step has no outcome. */
  readonly ms?: number;
  readonly result?: unknown;
  readonly error?: EndedStep['error'];
}

/**
 * The steps of the last attempt, by number. Empty for a command, or if nothing was recorded yet.
 */
export async function recordedSteps(
  group: ConsensusClient,
  found: LoadedJob,
): Promise<readonly JobStepResult[]> {
  if (found.job.script === null || found.job.attempt === 0) return [];
  const record = await loadStepHistory(group, found).catch(rethrowIfBug);
  return record instanceof WnError ? [] : toStepResults(record);
}

function toStepResults({ ended, begun }: StepHistory): readonly JobStepResult[] {
  const all: readonly (BegunStep | EndedStep)[] = [...ended, ...begun.values()];
  return all.toSorted((a, b) => a.step - b.step).map(toStepResult);
}

function toStepResult(one: BegunStep | EndedStep): JobStepResult {
  const { step, call, args, fromMs } = one;
  const shown = { step, call, args, started: new Date(fromMs).toISOString() };
  if (!('timeMs' in one)) return shown;
  const { timeMs, error, result } = one;
  return { ...shown, ms: timeMs - fromMs, ...(error === undefined ? { result } : { error }) };
}

export interface ReplayResult {
  readonly job: string;
  readonly attempt: number;
  readonly steps: readonly JobStepResult[];
  /** The state that the script reaches with the recorded results. */
  readonly turn: ExecutionState;
}

/** Replays the job's own program, or an edited one. Throws `conflict` for a command. */
export async function replayJob(
  group: ConsensusClient,
  engine: Engine,
  found: LoadedJob,
  edited: PackedProgram | null,
): Promise<ReplayResult> {
  const { job, node } = found;
  if (job.script === null || job.attempt === 0) {
    const why = job.script === null ? 'is a command, and has no steps' : 'has not begun yet';
    throw new WnError('conflict', `${job.name} ${why}`, {
      hint: say`see what it has printed: ${wn('job logs', [job.name])}`,
    });
  }
  const record = await loadStepHistory(group, found);
  const submitted = (): Program => loadProgram(group.repository.replica, node, job);
  const program =
    edited === null ? submitted() : editedProgram(edited, job.script.input, submitted);
  const execution = await engine.start({
    ...{ program, seed: `${job.id}/${job.attempt}`, startMs: record.beginMs },
    records: record.ended,
  });
  await execution.close();
  const { first } = execution;
  return {
    job: job.name,
    attempt: job.attempt,
    steps: toStepResults(record),
    turn: withoutFilesAndPrints(first),
  };
}

function withoutFilesAndPrints(turn: ExecutionState): ExecutionState {
  if (turn.state === 'done') return { state: 'done', result: turn.result };
  if (turn.state !== 'failed') return turn;
  const { prints: _prints, ...failure } = turn;
  return failure;
}

/** An edited module gets the files and variables of the submitted one. */
function editedProgram(edited: PackedProgram, input: unknown, submitted: () => Program): Program {
  const module = bytesOf(edited.attachments.get('wasm') ?? new Uint8Array());
  const program = unpackProgram(edited.bytes, input, () => seekableBytes(module));
  const original = isWasmPath(program.entry) ? submitted() : null;
  if (original === null || !isWasmPath(original.entry)) return program;
  return { ...original, files: { ...original.files, [original.entry]: module } };
}
