import { writeFileSync } from 'node:fs';
import { runApplication } from './test/world/simulation/run.js';
Error.stackTraceLimit = 14;
for (const i of [1, 2]) {
  const T: string[] = [];
  (globalThis as any).T = (s: string) => {
    if (T.push(s) > 25000) {
      console.log(T.slice(-6).join('\n'));
      process.exit();
    }
  };
  await runApplication(3, { steps: 40 }).catch((e) => console.log(e.message));
  writeFileSync('/tmp/T' + i, T.join('\n'));
}
