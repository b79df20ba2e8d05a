/** The board's JSON API. It calls the same functions as the commands. `api.ts` has the types. */
import { nullOn, WnError } from '../core/errors.js';
import { BOARD_BODY_BYTES_MAX } from '../core/limits.js';
import { sleep } from '../core/retry.js';
import { printText, printTextsIn, type UserText } from '../core/phrase.js';
import { resolveRevision } from '../app/results/revision.js';
import { addAttachment, checkAttachment, fileLimitsOf } from './cards/attachments.js';
import { loadBoard } from './cards/board.js';
import { toBoardAuthor } from './cards/cardClaims.js';
import { cardFileById, loadCard, parseFileId } from './cards/card.js';
import { loadConflicts, resolveConflict } from './cards/conflicts.js';
import { commitIdOrNull, deleteCard } from './cards/editCard.js';
import { groupableFieldNames, declaredFields } from './cards/fieldInfo.js';
import { withGuestHint } from './cards/guestHints.js';
import { loadHistory } from './cards/history.js';
import { loadAuthors, loadDifferences, loadVersion } from './cards/versions.js';
import {
  listFolder,
  openDownload,
  resolveLinks,
  searchNotes,
  type FileDownload,
} from './cards/notes.js';
import { CopyReader, isInPrivatePlace } from './cards/offlineCopy.js';
import { createCardOnce, editCardOnce, resolveCardId } from './cards/queuedChanges.js';
import { pairingUnavailable } from './cards/pairing.js';
import { loadDevicesAndInvitations, revokeDeviceOrInvitation } from './cards/people.js';
import { findOrdinaryCommit, undoChange } from './cards/undoChange.js';
import {
  claimCard,
  readJobOutputFrom,
  releaseCard,
  loadClaimsAndJobs,
  loadJobSteps,
} from './cards/work.js';
import { cancelJob } from '../jobs/client/cancel.js';
import { answerJob, queueAgain } from '../jobs/client/control.js';
import { answerOnBoard, trouble } from './cards/trouble.js';
import type { BoardSession } from './cards/session.js';
import type * as api from './api.js';
import { loadDeletedFiles, restoreDeletedFile } from './cards/deleted.js';
import { nonEmpty } from '../core/collections.js';
import type { Warn } from '../app/claims/findCurrent.js';
import { withUnwrittenWarning } from './cards/unwritten.js';

export interface RouteRequest {
  /** The segments of the path that matched the route's first and second `*`. */
  readonly id: string;
  readonly innerId: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
  /** The bytes of an uploaded file. They are read only once the route asks for them. */
  readonly content?: AsyncIterable<Buffer>;
}

type Route<Result = unknown> = (session: BoardSession, request: RouteRequest) => Promise<Result>;

const ROUTES: Readonly<Record<string, Route>> = {
  'GET workspace': workspace,
  'GET cards': board,
  'POST cards': fileRoute(newCard),
  'GET cards/*': (session, { id }) => card(session, id),
  'POST cards/*': fileRoute(edit),
  'GET cards/*/changes': ({ live, repository }, { id, query }) =>
    live.read(() =>
      loadHistory(
        repository.replica,
        cardFileById(repository, id),
        query.get('after') ?? undefined,
      ),
    ),
  'GET cards/*/authors': async ({ live, repository, context }, { id }) => {
    const now = await resolveRevision(repository.replica, '@', context.clock.wallMs());
    return live.read(() => loadAuthors(repository.replica, cardFileById(repository, id), now));
  },
  'GET cards/*/versions/*': async ({ live, repository, context }, { id, innerId: commit }) => {
    const moment = await resolveRevision(repository.replica, commit, context.clock.wallMs());
    return live.read(() => loadVersion(repository.replica, parseFileId(id), moment));
  },
  'POST cards/*/undo': fileRoute(undo),
  'POST cards/*/delete': fileRoute((session, { id, body }) =>
    deleteCard(session, id, expectObject(body)['confirmed'] === true),
  ),
  'GET cards/*/files': async (session, { id, query }): Promise<api.UndoableResult> => ({
    commit: await checkAttachment(session, id, expectAttachment(query)),
  }),
  'POST cards/*/files': fileRoute(async (session, { id, query, content }) => {
    if (content === undefined) throw malformed('file');
    const saved = await addAttachment(session, id, expectAttachment(query), content);
    return { ...(await card(session, id)), ...saved };
  }),
  'POST cards/*/links': links,
  'POST cards/*/conflicts': async (session, request) => {
    const { commit } = await resolve(session, request);
    return { ...(await card(session, request.id)), commit };
  },
  'POST cards/*/claim': groupRoute(claimCard, card),
  'POST cards/*/release': groupRoute(releaseCard, card),
  'GET folder': ({ live, repository }, { query }) =>
    live.read(() => listFolder(repository.replica, query.get('path') ?? '')),
  'GET search': async ({ live, repository, catalog }, { query }) => {
    const files = await catalog.current();
    return live.read(() => searchNotes(repository.replica, files, query.get('words') ?? ''));
  },
  'POST copy/index': async (session, { body }) => {
    const { overview, buckets } = expectObject(body);
    const known = {
      overview: expectText(overview, 'overview'),
      buckets: expectTexts(buckets, 'buckets'),
    };
    const info = await workspace(session);
    return readCopy(session, (copy) => copy.index(known, info));
  },
  'POST copy/files': (session, { body }) =>
    readCopy(session, (copy) => copy.files(expectTexts(expectObject(body)['ids'], 'ids'))),
  'GET changes': ({ live, repository: { replica } }, { query }) =>
    live.read(() => loadHistory(replica, null, query.get('after') ?? undefined)),
  'GET changes/*/files/*': async ({ live, repository: { replica } }, { id: commit, innerId }) => {
    const ref = await findOrdinaryCommit(replica, commit);
    return live.read(() => loadDifferences(replica, ref, parseFileId(innerId)));
  },
  'POST changes/*/undo': fileRoute((session, { id: commit, body }) => {
    const files = Number(expectObject(body)['files'] ?? 1);
    return session.commitRevival(() => undoChange(session.repository, commit, { files }));
  }),
  'GET deleted': ({ live, repository }) => live.read(() => loadDeletedFiles(repository.replica)),
  'POST deleted/*/restore': fileRoute((session, { id }) => restoreDeletedFile(session, id)),
  'GET conflicts': (session) => session.live.read(() => loadConflicts(session)),
  'POST conflicts/*': fileRoute(resolve),
  'GET work': work,
  'GET jobs/*/steps': ({ group }, { id: name }) => loadJobSteps(group, name),
  'GET jobs/*/log': ({ live, repository }, { id: name, query }) =>
    live.read(() => readJobOutputFrom(repository, name, Number(query.get('from') ?? 0))),
  'POST jobs/*/answer': async (session, { id: name, body }) => {
    const text = expectText(expectObject(body)['answer'], 'answer');
    const { live, repository } = session;
    await live.commit(() => answerJob(repository.own, name, text));
    return work(session);
  },
  'POST jobs/*/cancel': groupRoute(({ group }, name) => cancelJob(group, name), work),
  'POST jobs/*/retry': groupRoute(({ group }, name) => queueAgain(group, name), work),
  'GET trouble': trouble,
  'POST questions/*': async (session, { id: key, body }) => {
    const { answer } = expectObject(body);
    if (answer !== 'keep' && answer !== 'other') throw malformed('answer');
    await answerOnBoard(session, key, answer);
    return trouble(session);
  },
  'GET people': people,
  'POST people/*/revoke': async (session, { id }) => {
    await revokeDeviceOrInvitation(session, id, false);
    return people(session);
  },
  'POST people/*/revoke-preview': async (session, { id }): Promise<api.RevocationNotes> => ({
    notes: printTextsIn(await revokeDeviceOrInvitation(session, id, true)),
  }),
  'POST pairing': async (session, { body }) => {
    const { rights } = expectObject(body);
    if (session.pairing === null) throw pairingUnavailable();
    if (rights !== 'own' && rights !== 'write' && rights !== 'read') throw malformed('rights');
    await session.pairing.start(rights);
    return people(session);
  },
  'POST pairing/cancel': async (session) => {
    await session.pairing?.cancel();
    return people(session);
  },
};

/** Like their commands, these routes change no file, and so work even if WN_TOKEN's claim is over. */
const WITHOUT_CLAIM_CHECK = /^GET |^POST (copy|people|pairing|cards\/\*\/(links|claim|release))/;

/** Builds a route that changes files, and warns if one of them is unchanged on the disk. */
function fileRoute(change: Route<Parameters<typeof withUnwrittenWarning>[1]>): Route {
  return async (session, request) => withUnwrittenWarning(session, await change(session, request));
}

/** Builds a route that runs `change` through the consensus group, then responds with `show`. */
function groupRoute(
  change: (session: BoardSession, name: string, warn: Warn) => Promise<unknown>,
  show: (session: BoardSession, name: string) => Promise<object>,
): Route {
  return async (session, { id: name }) => {
    const warnings: UserText[] = [];
    const warn: Warn = (text) => Promise.resolve(void warnings.push(text));
    await session.inGroupTurn(() => change(session, name, warn));
    return { ...(await show(session, name)), ...withWarnings(warnings) };
  };
}

/** `path` is the part after `api/`. Throws `not_found` for an unknown route. */
export function handleApiRequest(
  session: BoardSession,
  method: string,
  path: string,
  request: Omit<RouteRequest, 'id' | 'innerId'>,
): Promise<unknown> {
  const words = path.split('/').map(decodeURIComponent);
  for (const [route, run] of Object.entries(ROUTES)) {
    const [verb, pattern = ''] = route.split(' ');
    const names = pattern.split('/');
    const fits = names.every((name, at) => name === '*' || name === words[at]);
    if (verb !== method || names.length !== words.length || !fits) continue;
    const [given = '', innerId = ''] = words.filter((_, at) => names[at] === '*');
    const respond = async (): Promise<unknown> => {
      const id = pattern.startsWith('cards/*') ? await resolveCardId(session, given) : given;
      return run(session, { ...request, id, innerId });
    };
    const response = WITHOUT_CLAIM_CHECK.test(route) ? respond() : session.withClaimCheck(respond);
    return response
      .catch((error: unknown) => {
        throw session.isGuest ? withGuestHint(error) : error;
      })
      .finally(() => void trimAfterResponse(session));
  }
  throw new WnError('not_found', 'the board has no such address', {
    hint: 'load the page again; it may come from another version of wn',
  });
}

/** A burst of requests grows the heap by 40 MB within a second, before the periodic trim runs. */
const BURST_GROWTH_BYTES = 30_000_000;

async function trimAfterResponse({ context }: BoardSession): Promise<void> {
  if (context.trimMemory === undefined) return;
  await sleep(context.clock, 0);
  await context.trimMemory(BURST_GROWTH_BYTES);
}

export function downloadOf(
  { live, repository }: BoardSession,
  id: string,
): Promise<FileDownload & { readonly isPrivate: boolean }> {
  return live.read(() => {
    const { replica } = repository;
    const entry = cardFileById(repository, id);
    return { ...openDownload(replica, entry), isPrivate: isInPrivatePlace(replica, entry.path) };
  });
}

async function readCopy<T>(
  { live, repository, catalog }: BoardSession,
  read: (copy: CopyReader) => T,
): Promise<T> {
  const files = await catalog.current();
  return live.read(() => read(new CopyReader(repository, files)));
}

async function workspace(session: BoardSession): Promise<api.WorkspaceInfo> {
  const { live, repository, pairing } = session;
  const { replica, work } = repository;
  return live.read(() => {
    const fields = declaredFields(work.schemaInForce());
    const { author: own } = replica;
    return {
      name: replica.config.name,
      you: toBoardAuthor(replica, replica.device),
      isGuest: pairing === null,
      requestBytesMax: BOARD_BODY_BYTES_MAX,
      rights: {
        write: own.mayChange,
        strong: own.may(['strong'], []),
        execute: own.may(['execute'], []),
        admin: own.may(['admin'], []) || own.may(['delegate'], []),
        pair: pairing !== null && own.may(['delegate'], []),
      },
      fields,
      columns: groupableFieldNames(fields),
      fileLimits: fileLimitsOf(session),
    };
  });
}

async function board(
  { live, repository, catalog }: BoardSession,
  { query }: RouteRequest,
): Promise<api.Board> {
  const files = await catalog.current();
  const [by, filter] = [query.get('by') ?? 'status', query.get('query') ?? ''];
  return live.read(() => loadBoard(repository, files, by, filter));
}

async function card(session: BoardSession, id: string): Promise<api.Card> {
  return session.live.read(async () => {
    const shown = loadCard(session.repository, id);
    const { items } = await loadConflicts(session, [shown.path]);
    return { ...shown, conflicts: items.map(({ conflict }) => conflict) };
  });
}

async function links(
  { live, repository, catalog }: BoardSession,
  { id, body }: RouteRequest,
): Promise<readonly (api.LinkedFile | null)[]> {
  const targets = expectTexts(expectObject(body)['targets'], 'targets');
  const { path } = await live.read(() => cardFileById(repository, id));
  return resolveLinks(await catalog.current(), path, targets);
}

async function work({ live, repository }: BoardSession): Promise<api.ClaimsAndJobs> {
  return await live.read(() => loadClaimsAndJobs(repository));
}

async function people(session: BoardSession): Promise<api.DevicesAndInvitations> {
  const known = await session.live.read(() => loadDevicesAndInvitations(session.repository));
  return { ...known, pairing: session.pairing?.status ?? null };
}

async function newCard(session: BoardSession, { body }: RouteRequest): Promise<api.SavedCard> {
  const { title, folder, set, once, isNote } = expectObject(body);
  const options: api.NewCard = {
    title: expectText(title, 'title'),
    isNote: isNote === true,
    ...(folder !== undefined && { folder: expectText(folder, 'folder') }),
    ...(set !== undefined && { set: expectValues(set) }),
    ...(once !== undefined && { once: expectText(once, 'once') }),
  };
  const { id, commit } = await createCardOnce(session, options);
  return { ...(await card(session, id)), commit };
}

function withWarnings(texts: readonly UserText[]): api.WithWarnings {
  return nonEmpty({ warnings: texts.map((text) => printText(text)) });
}

async function edit(session: BoardSession, { id, body }: RouteRequest): Promise<api.SavedCard> {
  const { version, set, body: text, once } = expectObject(body);
  const base = {
    version: expectText(version, 'version'),
    ...(once !== undefined && { once: expectText(once, 'once') }),
  };
  const options: api.CardEdit =
    set === undefined
      ? { ...base, body: expectText(text, 'body') }
      : { ...base, set: expectValues(set) };
  const saved = await editCardOnce(session, id, options);
  return { ...(await card(session, id)), ...saved };
}

async function undo(session: BoardSession, { id, body }: RouteRequest): Promise<api.UndoResult> {
  const commit = expectText(expectObject(body)['commit'], 'commit');
  const { repository } = session;
  const undone = await session.commitRevival(() =>
    undoChange(repository, commit, { only: cardFileById(repository, id).node }),
  );
  // Undoing the commit that made the file deletes it.
  const shown = await card(session, id).catch(nullOn('not_found'));
  return { ...undone, card: shown };
}

async function resolve(
  session: BoardSession,
  { id, body }: RouteRequest,
): Promise<api.UndoableResult> {
  const { key, keep } = expectObject(body);
  if (keep !== 'mine' && keep !== 'theirs' && keep !== 'both' && keep !== 'join')
    throw malformed('keep');
  const options = { key: expectText(key, 'key'), keep } as const;
  const outcome = await session.live.commit(() => resolveConflict(session, id, options));
  return { commit: commitIdOrNull(outcome) };
}

// Validation of request bodies

function expectObject(body: unknown): Readonly<Record<string, unknown>> {
  if (typeof body === 'object' && body !== null) return body as Record<string, unknown>;
  throw malformed('body');
}

function expectText(value: unknown, name: string): string {
  if (typeof value === 'string') return value;
  throw malformed(name);
}

function expectTexts(list: unknown, name: string): readonly string[] {
  if (Array.isArray(list)) return list.map((item) => expectText(item, name));
  throw malformed(name);
}

function expectValues(set: unknown): Readonly<Record<string, api.Json>> {
  if (typeof set === 'object' && set !== null && !Array.isArray(set)) {
    return set as Record<string, api.Json>;
  }
  throw malformed('set');
}

function expectAttachment(query: URLSearchParams): api.NewAttachment {
  const [name, key, size] = [query.get('name'), query.get('key'), query.get('size') ?? ''];
  if (!/^\d{1,15}$/.test(size)) throw malformed('size');
  if (key === null || key === '') throw malformed('key');
  return { name: expectText(name, 'name'), key, size: Number(size) };
}

function malformed(name: string): WnError {
  return new WnError('invalid', `the request has no usable ${name}`, {
    safe: 'nothing was changed',
    hint: 'load the page again',
  });
}
