/** The dashboard uses only metrics that an anchor has, with their labels. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { createAnchorMetrics } from '../../../src/node/net/metrics.js';
import { ROOT } from '../../support/program.js';
import { parseMetrics } from '../support/metrics.js';

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly query: string }[] };
  readonly panels: readonly {
    readonly id: number;
    readonly title: string;
    readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
}

const dashboard = JSON.parse(
  readFileSync(join(ROOT, 'deploy/grafana/anchor.json'), 'utf8'),
) as Dashboard;

/** Matches names that aren't called like functions, nor in braces or quotes. */
const METRIC = /\b((?:wn|process|nodejs)_[a-z0-9_]+)\b(?!\()/g;

/** The metrics of `/metrics`, with each counter at 1, as name to labels. */
async function exported(): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const zero = (): number => 0;
  const group = { workspace: 'w', term: 1, commit: 1, leads: true, led: true };
  const queue = { queue: 'default', due: 0, oldestDueMs: 0, running: 0 };
  const metrics = await createAnchorMetrics({
    ...{ connections: zero, following: zero, workspaces: zero },
    replication: async () => [
      { workspace: 'w', missingChunks: 1, peers: [{ peer: 'p', lagCommits: 1, msSinceSync: 1 }] },
    ],
    jobs: async () => new Map([['w', { queues: [queue], lostWorkers: 0 }]]),
    groups: () => [group],
    space: () => ({
      ...{ freeBytes: 1, reserveBytes: 1 },
      workspaces: [{ workspace: 'w', bytes: 1, quotaBytes: 1 }],
    }),
    findings: async () => new Map([['w', { pending: 1 }]]),
    damage: () => [{ workspace: 'w', isDamaged: false, healings: 1, readAtMs: 1 }],
  });
  metrics.decided('w', 1);
  metrics.synced('w', 1);
  metrics.session('ok');
  metrics.refused('denied');
  metrics.moved('in', 1);
  metrics.bytes(1);
  const names = new Map<string, ReadonlySet<string>>();
  for (const sample of parseMetrics((await metrics.text()).body).keys()) {
    const [name = '', labels = ''] = sample.split('{');
    names.set(name, new Set([...labels.matchAll(/(\w+)="/g)].map(([, label]) => label ?? '')));
  }
  return names;
}

describe('deploy/grafana/anchor.json', () => {
  const targets = dashboard.panels.flatMap((panel) => panel.targets);

  it('queries only metrics that an anchor exports', async () => {
    const known = await exported();
    const queries = [
      ...targets.map(({ expr }) => expr),
      ...dashboard.templating.list.map(({ query }) => query),
    ];
    const asked = queries.flatMap((query) => [...query.matchAll(METRIC)].map(([, name]) => name));
    assert.deepEqual(
      asked.filter((name) => !known.has(name ?? '')),
      [],
    );
    const own = [...known.keys()].filter((name) => name.startsWith('wn_'));
    assert.deepEqual(
      own.filter((name) => !asked.includes(name)),
      [],
      'every metric of ours is shown',
    );
  });

  it('groups and names by labels that the metric has', async () => {
    const known = await exported();
    for (const { expr, legendFormat } of targets) {
      const [metric = ''] = [...expr.matchAll(METRIC)].map(([, name]) => name ?? '');
      const labels = new Set([...(known.get(metric) ?? []), 'instance']);
      const used = [
        ...(/by \(([^)]*)\)/.exec(expr)?.[1]?.split(/, */) ?? []),
        ...[...expr.matchAll(/[{,] *(\w+)[!=]/g)].map(([, label]) => label ?? ''),
        ...[...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label]) => label ?? ''),
      ];
      for (const label of used) assert.ok(labels.has(label), `${metric} has no ${label}: ${expr}`);
    }
  });

  it('has panels with ids and titles of their own', () => {
    const ids = dashboard.panels.map(({ id, title }) => [id, title]);
    assert.equal(new Set(ids.map(([id]) => id)).size, ids.length);
    assert.equal(new Set(ids.map(([, title]) => title)).size, ids.length);
  });
});
