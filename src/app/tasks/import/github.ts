/** The issues of GitHub (`gh issue list --json …`) as tasks. */
import { WnError } from '../../../core/errors.js';
import {
  commentsSection,
  isObject,
  objectsIn,
  textOf,
  type JsonObject,
  type TaskSource,
} from './exported.js';

const NOT_COPIED = new Set(['id', 'number', 'state', 'body', 'comments', 'blockedBy']);
/** `gh issue list` fetches only the first page of an issue's comments. */
const COMMENTS_LISTED_MAX = 100;
const ISSUE_URL = /^(.*)\/issues\/(\d+)$/;

export const GITHUB: TaskSource = {
  name: 'github',
  exportCommand:
    'gh issue list --state all --limit 10000 --json number,title,state,body,labels,assignees,comments,url > issues.json',

  read(record) {
    const id = numberOf(record);
    if (!/^\d{1,15}$/.test(id)) throw new WnError('invalid', 'it has no number');
    const state = textOf(record['state']).toLowerCase();
    const blockers = objectsIn(nodesOf(record['blockedBy']), 'blockedBy').map((blocker) =>
      // An issue of another repository has no file here, and its number means another issue.
      [undefined, repositoryOf(record)].includes(repositoryOf(blocker)) || !('url' in record)
        ? numberOf(blocker)
        : textOf(blocker['url']),
    );
    const fields = new Map<string, unknown>([
      ['id', Number(id)],
      ['title', record['title']],
      ['status', state || (record['closed'] === true ? 'closed' : 'open')],
      ['blocked_by', blockers.sort()],
      ...Object.entries(record)
        .filter(([key]) => !NOT_COPIED.has(key))
        .map(([key, value]) => [key, nameOf(nodesOf(value))] as const),
    ]);
    // The REST interface has only the number of comments.
    const listed = typeof record['comments'] === 'number' ? [] : record['comments'];
    const comments = objectsIn(listed, 'comments').map((comment) => ({
      author: textOf(nameOf(comment['author'])),
      time: textOf(comment['createdAt']),
      text: textOf(comment['body']),
    }));
    const text = `${textOf(record['body']).trimEnd()}\n\n${commentsSection(comments)}`;
    const warning = `gh lists only the first ${COMMENTS_LISTED_MAX} comments; to read all: gh issue view ${id} --comments`;
    return {
      id,
      content: { fields, text },
      ...(comments.length === COMMENTS_LISTED_MAX && { warning }),
    };
  },

  declaration: (statuses) => ({
    // Without `--state all`, the list lacks the blockers that are closed.
    task: { missing_blockers: 'ignore' },
    fields: {
      status: {
        values: [
          ...new Set(['open', 'doing', ...statuses.filter((each) => each !== 'closed')]),
          'closed',
        ],
        default: 'open',
      },
      blocked_by: { type: 'refs' },
      assignees: { type: 'set' },
    },
  }),
};

function numberOf(issue: JsonObject): string {
  return textOf(issue['number']) || (ISSUE_URL.exec(textOf(issue['url']))?.[2] ?? '');
}

function repositoryOf(issue: JsonObject): string | undefined {
  return ISSUE_URL.exec(textOf(issue['url']))?.[1];
}

/** GraphQL wraps some lists. */
function nodesOf(value: unknown): unknown {
  return isObject(value) && 'nodes' in value ? value['nodes'] : value;
}

/** A user, label or milestone by its name, also in a list. */
function nameOf(value: unknown): unknown {
  const name = (item: unknown): unknown =>
    isObject(item) ? (item['login'] ?? item['name'] ?? item['title'] ?? item) : item;
  return Array.isArray(value) ? value.map(name) : name(value);
}
