/**
 * The tools of `wn mcp`. An agent reads these texts in every conversation, so they are short. They
 * are constant, too: what users wrote into tasks appears only as data in results.
 */
import type { JsonSchemaType, ToolAnnotations } from '@modelcontextprotocol/server';
import type { TaskDetails } from '../app/tasks/findTasks.js';
import { wn, workspacePath } from '../core/hints/commandLine.js';
import { printText } from '../core/phrase.js';
import type { TaskDraft, TaskSession } from './taskSession.js';
import type { Warn } from '../app/claims/findCurrent.js';

/** The server has checked the arguments against `input`. */
type Arguments = TaskDraft & {
  readonly task: string;
  readonly text: string;
  readonly query?: string;
  readonly limit?: number;
  readonly note?: string;
  readonly status?: string;
};

export interface Tool {
  readonly description: string;
  readonly input: JsonSchemaType;
  readonly output: JsonSchemaType;
  readonly annotations: ToolAnnotations;
  run(session: TaskSession, given: Arguments, cancelled: AbortSignal): Promise<object>;
}

const TEXT = { type: 'string' } as const;
const TASK = { type: 'string', description: 'Path or id' } as const;
const READS = { readOnlyHint: true, openWorldHint: false };
const WRITES = { destructiveHint: false, openWorldHint: false };
const LISTED_DEFAULT = 20;
/** A longer text would fill the agent's context, and clients refuse large results. */
const BODY_CHARS_MAX = 30_000;

function object(properties: Record<string, JsonSchemaType>, ...required: string[]): JsonSchemaType {
  return { type: 'object', properties, ...(required.length > 0 && { required }) };
}

const CHANGED = object({ path: TEXT }, 'path');
const DETAILS = { path: TEXT, fields: { type: 'object' }, body: TEXT } as const;

export const TOOLS: Readonly<Record<string, Tool>> = {
  list: {
    description: 'List tasks, most urgent first.',
    input: object({
      query: { ...TEXT, description: 'ready (default), blocked, claimed, status=done, "words"' },
      limit: { type: 'integer', minimum: 1 },
    }),
    output: object(
      {
        tasks: { type: 'array', items: object({ path: TEXT, title: TEXT }) },
        total: { type: 'integer' },
      },
      'tasks',
      'total',
    ),
    annotations: READS,
    run: (session, { query = 'ready', limit = LISTED_DEFAULT }) =>
      withWarnings((warn) => session.list(query, limit, warn)),
  },
  show: {
    description: 'Read a task with its notes, and why it is not ready.',
    input: object({ task: TASK }, 'task'),
    output: object(DETAILS, 'path'),
    annotations: READS,
    run: async (session, { task }) => withText(await session.show(task)),
  },
  add: {
    description: 'Add a task.',
    input: object(
      { title: TEXT, body: TEXT, priority: TEXT, blockedBy: { type: 'array', items: TASK } },
      'title',
    ),
    output: CHANGED,
    annotations: WRITES,
    run: (session, draft) => session.add(draft),
  },
  claim: {
    description:
      'Reserve a task before you work on it, and read it. Default: the most urgent ready one. claimed is false if none is ready.',
    input: object({ task: TASK }),
    output: object({ claimed: { type: 'boolean' }, ...DETAILS }, 'claimed'),
    annotations: WRITES,
    run: (session, { task }, cancelled) =>
      withWarnings(async (warn) => {
        const details = await session.claim(task, cancelled, warn);
        return { claimed: details !== null, ...(details && withText(details)) };
      }),
  },
  note: {
    description: 'Add a note to a task.',
    input: object({ task: TASK, text: TEXT }, 'task', 'text'),
    output: CHANGED,
    annotations: WRITES,
    run: (session, { task, text }) => session.note(task, text),
  },
  finish: {
    description: 'Mark a task as done, and release it.',
    input: object(
      {
        task: TASK,
        note: { ...TEXT, description: 'What you did' },
        status: { ...TEXT, description: 'Instead of done' },
      },
      'task',
    ),
    output: object({ path: TEXT, status: TEXT }, 'path', 'status'),
    annotations: WRITES,
    run: (session, { task, note, status }) => session.finish(task, note, status),
  },
  release: {
    description: 'Give a claimed task back unfinished. claim then prefers others.',
    input: object({ task: TASK }, 'task'),
    output: CHANGED,
    annotations: WRITES,
    run: (session, { task }) => session.release(task),
  },
};

/** Adds to the result what a command would print on standard error. */
async function withWarnings(work: (warn: Warn) => Promise<object>): Promise<object> {
  const warnings: string[] = [];
  const result = await work((text) => Promise.resolve(void warnings.push(printText(text))));
  return { ...result, ...(warnings.length > 0 && { warnings }) };
}

/** Of a long text, keeps the beginning, and the end with the newest notes. */
function withText(details: TaskDetails): TaskDetails & { readonly truncated?: string } {
  const body = details.body ?? '';
  if (body.length <= BODY_CHARS_MAX) return { ...details, body };
  const half = BODY_CHARS_MAX / 2;
  // A cut may go through a surrogate pair.
  const kept = `${body.slice(0, half)}\n[…]\n${body.slice(-half)}`.replace(/\p{Surrogate}/gu, '');
  const truncated = `the middle of the body is left out; to read all: ${printText(wn('show', [workspacePath(details.path)]))}`;
  return { ...details, body: kept, truncated };
}
