/** One person sorts or rearranges a list while another edits its items. */
import assert from 'node:assert/strict';
import { lines } from './cases.js';
import { mergeFile } from './inOrder.js';

const TASKS = [4, 12, 7, 1, 9, 3, 10, 2, 8, 5, 11, 6].map((n) => `- [ ] Release ${n}: write notes`);
const ORDERS: Readonly<Record<string, (tasks: readonly string[]) => readonly string[]>> = {
  sorts: (tasks) => [...tasks].sort(),
  reverses: (tasks) => [...tasks].reverse(),
  'moves a block in': (tasks) => [0, 6, 7, 8, 1, 2, 3, 4, 5, 9, 10, 11].map((at) => tasks[at]!),
};

describe('merging a list that one rearranges', () => {
  for (const [name, order] of Object.entries(ORDERS)) {
    it(`one ${name} similar tasks, and the other one's ticks and deletes stay with their task`, () => {
      for (const [at, task] of TASKS.entries()) {
        const deleted = TASKS[(at + 5) % TASKS.length]!;
        const edit = (tasks: readonly string[]): string =>
          lines(
            ...tasks
              .filter((other) => other !== deleted)
              .map((other) => (other === task ? task.replace('[ ]', '[x]') : other)),
          );
        const [base, edited, moved] = [lines(...TASKS), edit(TASKS), lines(...order(TASKS))];
        const merged = { text: edit(order(TASKS)), clashes: [] };
        assert.deepEqual(mergeFile('tasks.md', base, edited, moved), merged);
        assert.deepEqual(mergeFile('tasks.md', base, moved, edited), merged);
      }
    });
  }

  it('has each of many lines once', () => {
    const rows = Array.from(
      { length: 1_000 },
      (_, at) => `Row ${(at * 7919) % 1_000} of the table`,
    );
    const edit = (row: string): string => (row.includes('7 ') ? `${row}, edited` : row);
    const sorted = [...rows].sort();
    const merged = mergeFile(
      'rows.txt',
      lines(...rows),
      lines(...sorted),
      lines(...rows.map(edit)),
    );
    assert.deepEqual(merged, { text: lines(...sorted.map(edit)), clashes: [] });
  });
});
