/** Which files `.gitattributes` keeps from merging. */
import assert from 'node:assert/strict';
import type { FileStat } from '../../src/core/ports.js';
import { mergeByGitAttributes } from '../../src/tree/scan/gitAttributes.js';

const stat = () => ({ kind: 'file' }) as FileStat;

function assertWhole(files: Record<string, string>, whole: string[], merging: string[]): void {
  const read = (path: string) => (path in files ? Buffer.from(files[path]!) : null);
  const mergeOf = mergeByGitAttributes({ read, stat });
  assert.deepEqual(
    [...whole, ...merging].filter((path) => mergeOf(path) === 'whole'),
    whole,
  );
}

describe('merge attributes', () => {
  it('take the last line that says how to merge, from the deepest folder', () => {
    const files = {
      '.gitattributes':
        '\ufeff*.a binary\r\n# *.c binary\r\n*.b\t-merge -diff\r\nx.* text\r\ny.a merge\r\n"a b" merge=binary',
      'sub/.gitattributes': '*.a !merge\n/x.c binary\n',
    };
    assertWhole(
      files,
      ['x.a', 'sub/x.b', 'sub/x.c', 'a b'],
      ['y.a', 'x.c', 'sub/x.a', 'sub/in/x.c'],
    );
  });

  it('reach into a folder only with stars', () => {
    const files = { '.gitattributes': 'a binary\nb/ binary\nc/* binary\nd/** binary\n' };
    assertWhole(files, ['c/x', 'd/x', 'd/in/x'], ['a/x', 'b/x', 'c/in/x']);
  });

  it('make a union of a file with merge=union', () => {
    const read = () => Buffer.from('*.sh merge=union\nrun.sh merge\n');
    assert.deepEqual(['a.sh', 'run.sh'].map(mergeByGitAttributes({ read, stat })), [
      'union',
      undefined,
    ]);
  });

  it('leave the schema and files with fields alone', () => {
    const files = { '.gitattributes': '* binary\n', 'task.md': '---\nstatus: todo\n---\n' };
    assertWhole(files, ['note.md'], ['task.md', 'wn.yaml']);
  });
});
