/** Runs the type checker on a file that exists only in a test. */
import { createFileSystemLayer } from 'typescript/fs';
import { API } from 'typescript/sync';

/** The errors in `text`, as if it were at the path `file`. Lines count from 0. */
export function typeErrorsIn(file: string, text: string) {
  using compiler = new API();
  const snapshot = compiler.createSnapshot({
    fileSystem: createFileSystemLayer([[file, text]]),
    createPrograms: [
      { rootFiles: [file], compilerOptions: { strict: true, skipLibCheck: true, types: [] } },
    ],
  });
  const [program] = snapshot.operation.createdPrograms;
  return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)].map(
    (error) => ({ line: text.slice(0, error.pos).split('\n').length - 1, message: error.text }),
  );
}
