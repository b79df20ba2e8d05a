/** The four ways into a workspace behind one interface, so that each scenario runs through all. */
import assert from 'node:assert/strict';
import { withoutForeignToken } from '../../src/app/claims/foreignToken.js';
import { LiveWorkspace } from '../../src/app/live/liveWorkspace.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { FileCatalog } from '../../src/board/cards/catalog.js';
import { BoardPairing } from '../../src/board/cards/pairing.js';
import { BoardSession, EventFeed } from '../../src/board/cards/session.js';
import { handleApiRequest } from '../../src/board/routes.js';
import { showId } from '../../src/core/model/ids.js';
import type { Claim } from '../../src/library/api.js';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { TaskSession } from '../../src/mcp/taskSession.js';
import { TOOLS } from '../../src/mcp/tools.js';
import type { Json, Machine } from '../commands/machine.js';

/** Each action throws its error. A door lacks the actions that it doesn't offer. */
export interface Door {
  search(words: string): Promise<readonly string[]>;
  warningsOf(query: string): Promise<string>;
  claim(path: string): Promise<unknown>;
  release(path: string): Promise<unknown>;
  setStatus(path: string, status: string): Promise<unknown>;
  /** Adds a line to the file's text, and commits it. */
  append(path: string, line: string): Promise<unknown>;
  renew?(path: string): Promise<unknown>;
  addTask?(title: string): Promise<unknown>;
  remove?(path: string): Promise<unknown>;
  /** Commits all changes on disk, as work on this task. Returns the paths that were left out. */
  commitAll?(task: string): Promise<readonly string[]>;
  submit?(command: readonly string[]): Promise<unknown>;
  cancel?(job: string): Promise<unknown>;
  close(): Promise<void>;
}

const pathsOf = (items: readonly { path: string }[] = []): string[] =>
  items.map(({ path }) => path);

function appendOnDisk(machine: Machine, path: string, line: string): void {
  machine.write(path, `${machine.read(path)}${line}\n`);
}

async function command(machine: Machine): Promise<Door> {
  const wn = async (...argv: readonly string[]): Promise<Json> => {
    const { failure, result } = await machine.run(...argv);
    if (failure !== undefined && !(result?.refused?.length > 0)) throw failure;
    return result;
  };
  return {
    search: async (words) => pathsOf((await wn('list', words)).items),
    warningsOf: async (query) => (await machine.run('list', query)).notices.trim(),
    claim: (path) => wn('claim', path),
    renew: (path) => wn('renew', path),
    release: (path) => wn('release', path),
    setStatus: (path, status) => wn('set', path, `status=${status}`),
    append(path, line) {
      appendOnDisk(machine, path, line);
      return wn('commit', path);
    },
    addTask: (title) => wn('new', '--task', title),
    remove: (path) => wn('rm', path),
    commitAll: async () => pathsOf((await wn('commit')).refused),
    submit: (words) => wn('job', 'submit', '--', ...words),
    cancel: (job) => wn('job', 'cancel', job),
    close: () => Promise.resolve(),
  };
}

async function library(machine: Machine): Promise<Door> {
  const warnings: string[] = [];
  const onWarning = (text: string): void => void warnings.push(text);
  const workspace = await openWorkspace(machine.folder, { env: machine.context().env, onWarning });
  const claims = new Map<string, Claim>();
  return {
    search: async (words) => pathsOf(await workspace.list(words)),
    warningsOf: (query) => workspace.list(query).then(() => warnings.splice(0).join('\n')),
    claim: async (path) => claims.set(path, await workspace.claim(path)),
    renew: (path) => claims.get(path)!.renew(),
    release: (path) => claims.get(path)!.release(),
    setStatus: (path, status) => workspace.set(path, [`status=${status}`]),
    append(path, line) {
      appendOnDisk(machine, path, line);
      return workspace.commit({ paths: [path] });
    },
    commitAll: async () => pathsOf((await workspace.commit()).refused),
    submit: (words) => workspace.submitJob(words),
    close: () => workspace.close(),
  };
}

export interface McpDoor extends Door {
  call(tool: string, given: Json): Promise<Json>;
}

async function mcp(machine: Machine): Promise<McpDoor> {
  const context = await withoutForeignToken(machine.context());
  const session = new TaskSession(
    context,
    { leaseMs: 600_000, timeoutMs: 60_000 },
    () => undefined,
  );
  const call = (tool: string, given: Json): Promise<Json> =>
    TOOLS[tool]!.run(session, given, new AbortController().signal);
  return {
    call,
    search: async (query) => pathsOf((await call('list', { query })).tasks),
    warningsOf: async (query) => (await call('list', { query })).warnings?.join('\n') ?? '',
    claim: (task) => call('claim', { task }),
    release: (task) => call('release', { task }),
    setStatus: (task, status) => call('finish', { task, status }),
    append: (task, text) => call('note', { task, text }),
    addTask: (title) => call('add', { title }),
    commitAll: async (task) => pathsOf((await call('finish', { task })).refused),
    close: () => session.end().then(() => closeRepositorySession(context)),
  };
}

export interface BoardDoor extends Door {
  ask(method: string, route: string, body?: object): Promise<Json>;
}

/** Without its background sync, which would hide an action that sends nothing. */
async function board(machine: Machine, given = machine.context()): Promise<BoardDoor> {
  const context = await withoutForeignToken(given);
  const live = new LiveWorkspace(context, await openCurrentRepository(context));
  const session = new BoardSession(live, new EventFeed(live), new FileCatalog(live));
  session.pairing = new BoardPairing(live, () => undefined);
  const ask = async (method: string, route: string, body = {}, query = {}): Promise<Json> => {
    await live.poll();
    return handleApiRequest(session, method, route, { body, query: new URLSearchParams(query) });
  };
  const card = (path: string): string =>
    `cards/${showId(live.repository.replica.view.entry(path)?.node ?? assert.fail(path))}`;
  const edit = async (path: string, change: (body: string) => object): Promise<unknown> => {
    const { version, body } = await ask('GET', card(path));
    return ask('POST', card(path), { version, ...change(body) });
  };
  return {
    ask,
    async search(query) {
      const { columns } = await ask('GET', 'cards', {}, { query });
      return columns.flatMap(({ cards }: Json) => pathsOf(cards));
    },
    warningsOf: async (query) => (await ask('GET', 'cards', {}, { query })).queryWarning ?? '',
    claim: (path) => ask('POST', `${card(path)}/claim`),
    renew: (path) => ask('POST', `${card(path)}/claim`),
    release: (path) => ask('POST', `${card(path)}/release`),
    setStatus: (path, status) => edit(path, () => ({ set: { status } })),
    append: (path, line) => edit(path, (body) => ({ body: `${body}${line}\n` })),
    addTask: (title) => ask('POST', 'cards', { title }),
    remove: (path) => ask('POST', `${card(path)}/delete`),
    cancel: (job) => ask('POST', `jobs/${job}/cancel`),
    close: () => live.close().then(() => closeRepositorySession(context)),
  };
}

export const DOORS = { command, library, mcp, board };
