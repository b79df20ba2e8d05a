/** Answers the page's requests with the functions that commands use, too. `api.ts` has the types. */
import { WnError } from '../core/errors.js';
import { loadStrongCommits } from '../app/results/strongCommit.js';
import { wordsOf } from '../app/results/finding.js';
import { schemaForReading } from '../app/results/worknode.js';
import { boardOf } from './cards/boardOf.js';
import { author } from './cards/cardLine.js';
import { cardOf } from './cards/cardOf.js';
import { createCard, editCard, resolveConflict, undoChange } from './cards/editCard.js';
import { columnFields, declaredFields } from './cards/fieldInfo.js';
import { peopleOf, revokeRight } from './cards/peopleOf.js';
import { claimCard, jobLog, releaseCard, workOf } from './cards/workOf.js';
import { answerJob, cancelJob, retryJob } from '../jobs/client/control.js';
import type { BoardSession } from './cards/session.js';
import type * as api from './api.js';

export interface Asked {
  /** The parts of the path that the route leaves open. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
  readonly body: unknown;
}

type Route = (desk: BoardSession, asked: Asked) => Promise<unknown>;

const ROUTES: Readonly<Record<string, Route>> = {
  'GET workspace': workspace,
  'GET cards': board,
  'POST cards': newCard,
  'GET cards/*': (desk, { parts: [id = ''] }) => card(desk, id),
  'POST cards/*': edit,
  'POST cards/*/undo': undo,
  'POST cards/*/conflicts': resolve,
  'POST cards/*/claim': decided(claimCard, card),
  'POST cards/*/release': decided(releaseCard, card),
  'GET work': work,
  'GET jobs/*/log': ({ live, repository }, { parts: [name = ''], query }) =>
    live.read(() => jobLog(repository, name, Number(query.get('from') ?? 0))),
  'POST jobs/*/answer': async (desk, { parts: [name = ''], body }) => {
    const text = textOf(fieldsOf(body)['answer'], 'answer');
    const { live, repository, context } = desk;
    await live.commit(() => answerJob(context, repository, name, text));
    return work(desk);
  },
  'POST jobs/*/cancel': decided(cancelJob, work),
  'POST jobs/*/retry': decided(retryJob, work),
  'GET people': people,
  'POST people/*/revoke': async (desk, { parts: [id = ''] }) => {
    const { live, repository, context } = desk;
    await live.commit(() => revokeRight(context, repository, id));
    return people(desk);
  },
};

/** A route whose change the consensus group decides. The answer is what `show` gives then. */
function decided(
  change: (group: BoardSession['group'], name: string) => Promise<unknown>,
  show: (desk: BoardSession, name: string) => Promise<unknown>,
): Route {
  return async (desk, { parts: [name = ''] }) => {
    await change(desk.group, name);
    return show(desk, name);
  };
}

/** `path` is the part after `api/`. Throws `not_found` for an unknown route. */
export function answer(
  desk: BoardSession,
  method: string,
  path: string,
  asked: Omit<Asked, 'parts'>,
): Promise<unknown> {
  const words = path.split('/').map(decodeURIComponent);
  for (const [route, run] of Object.entries(ROUTES)) {
    const [verb, pattern = ''] = route.split(' ');
    const names = pattern.split('/');
    const fits = names.every((name, at) => name === '*' || name === words[at]);
    if (verb !== method || names.length !== words.length || !fits) continue;
    return run(desk, { ...asked, parts: words.filter((_, at) => names[at] === '*') });
  }
  throw new WnError('not_found', 'the board has no such address', {
    hint: 'load the page again; it may come from another version of wn',
  });
}

async function workspace({ live, repository }: BoardSession): Promise<api.WorkspaceInfo> {
  const { replica, work } = repository;
  return live.read(() => {
    const fields = declaredFields(schemaForReading(work));
    const { author: own } = replica;
    return {
      name: replica.config.name,
      you: author(replica, replica.device),
      rights: {
        write: own.mayChange,
        strong: own.may(['strong'], []),
        execute: own.may(['execute'], []),
        admin: own.may(['admin'], []) || own.may(['delegate'], []),
      },
      fields,
      columns: columnFields(fields),
    };
  });
}

async function board(
  { live, repository, context, lines }: BoardSession,
  { query }: Asked,
): Promise<api.Board> {
  const words = wordsOf(query.get('query') ?? '');
  const by = query.get('by') ?? 'status';
  return live.read(() => boardOf(repository, by, words, context.clock.wallMs(), lines));
}

async function card({ live, repository }: BoardSession, id: string): Promise<api.Card> {
  const strong = await loadStrongCommits(repository.replica);
  return live.read(() => cardOf(repository, id, strong));
}

function work({ live, repository, context }: BoardSession): Promise<api.Work> {
  return live.read(() => workOf(repository, context.clock.wallMs()));
}

function people({ live, repository }: BoardSession): Promise<api.People> {
  return live.read(() => peopleOf(repository.replica));
}

async function newCard(desk: BoardSession, { body }: Asked): Promise<api.Card> {
  const { title, folder, set, once } = fieldsOf(body);
  const options: api.NewCard = {
    title: textOf(title, 'title'),
    ...(folder !== undefined && { folder: textOf(folder, 'folder') }),
    ...(set !== undefined && { set: valuesOf(set) }),
  };
  const { live, repository, context, made, lines } = desk;
  const nowMs = context.clock.wallMs();
  const make = (): Promise<string> =>
    live.commit(() => createCard(repository, options, nowMs, lines));
  if (once === undefined) return card(desk, await make());
  const name = textOf(once, 'once');
  const making = made.get(name) ?? make();
  made.set(name, making);
  return card(
    desk,
    await making.catch((error: unknown) => {
      made.delete(name);
      throw error;
    }),
  );
}

async function edit(desk: BoardSession, { parts: [id = ''], body }: Asked): Promise<api.Card> {
  const { version, set, body: text } = fieldsOf(body);
  const base = { version: textOf(version, 'version') };
  const options: api.Edit =
    set === undefined ? { ...base, body: textOf(text, 'body') } : { ...base, set: valuesOf(set) };
  await editCard(desk, id, options);
  return card(desk, id);
}

async function undo(desk: BoardSession, { parts: [id = ''], body }: Asked): Promise<api.Undone> {
  const commit = textOf(fieldsOf(body)['commit'], 'commit');
  const { live, repository, context } = desk;
  const nowMs = context.clock.wallMs();
  const notUndone = await live.commit(() => undoChange(repository, id, commit, nowMs));
  // Undoing the commit that made the file deletes it.
  const shown = await card(desk, id).catch((error: unknown) => {
    if (error instanceof WnError && error.code === 'not_found') return null;
    throw error;
  });
  return { card: shown, notUndone };
}

async function resolve(desk: BoardSession, { parts: [id = ''], body }: Asked): Promise<api.Card> {
  const { key, keep } = fieldsOf(body);
  if (keep !== 'mine' && keep !== 'theirs') throw malformed('keep');
  const options = { key: textOf(key, 'key'), keep } as const;
  const { live, repository } = desk;
  await live.commit(() => resolveConflict(repository, id, options));
  return card(desk, id);
}

// Reading what a page sent

function fieldsOf(body: unknown): Readonly<Record<string, unknown>> {
  if (typeof body === 'object' && body !== null) return body as Record<string, unknown>;
  throw malformed('body');
}

function textOf(value: unknown, name: string): string {
  if (typeof value === 'string') return value;
  throw malformed(name);
}

function valuesOf(set: unknown): Readonly<Record<string, api.Json>> {
  if (typeof set === 'object' && set !== null && !Array.isArray(set)) {
    return set as Record<string, api.Json>;
  }
  throw malformed('set');
}

function malformed(name: string): WnError {
  return new WnError('invalid', `the request has no usable ${name}`, {
    hint: 'nothing was changed; load the page again',
  });
}
