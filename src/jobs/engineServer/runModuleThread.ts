/** The program of a compiled module's thread. */
import { runModule } from '../engine/module/wasiHost.js';
import { WnError } from '../../core/errors.js';
import { insideModuleThread } from '../node/moduleThread.js';

export async function runModuleThread(): Promise<void> {
  const inside = insideModuleThread();
  if (inside === null) throw new WnError('usage', 'only an engine starts this');
  const { start, send, receive } = inside;
  try {
    const end = await runModule(start, {
      ask: (call, args) => {
        send({ call, args });
        return receive();
      },
      print: (text) => send({ call: 'log', args: [text] }),
    });
    send({ end });
  } catch (error) {
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    send({ error: { name, message } });
  }
}
