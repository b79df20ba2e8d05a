/** A connection to one engine, which runs scripts in the order of their requests. */
import type { Clock, SecureChannel } from '../../../core/ports.js';
import { ENGINE_SILENT_MS_MAX } from '../limits.js';
import { Messages, type FromEngine, type ToEngine } from './messages.js';

export interface LineOptions {
  readonly clock: Clock;
  readonly silentMsMax?: number;
}

/** The engine ended or was given up before it answered. */
export class EngineEnded extends Error {
  /** `isBlamed`: the engine was working on this request. `refused`: why it serves nobody here. */
  constructor(
    readonly isBlamed: boolean,
    readonly refused: string | null = null,
  ) {
    super('the engine ended');
  }
}

export type Answer = Extract<FromEngine, { readonly id: number }>;

interface Waiting {
  /** A compiled module has a thread of its own, so it seldom ends the engine. */
  readonly isModule: boolean;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: EngineEnded) => void;
}

export class EngineLine {
  isOpen = true;
  /** The number of scripts that this engine holds for us. */
  load = 0;
  private readonly messages: Messages<ToEngine, FromEngine>;
  /** Requests without an answer, the oldest first. */
  private readonly waiting = new Map<number, Waiting>();
  private cancel: () => void = () => undefined;
  private refused: string | null = null;
  private began: () => void = () => undefined;
  private failed: (error: Error) => void = () => undefined;

  /** `giveUp` ends the engine or the connection to it, whatever it is doing. */
  constructor(
    private readonly channel: SecureChannel,
    private readonly giveUp: () => void,
    private readonly options: LineOptions,
  ) {
    this.messages = new Messages(channel);
    void this.listen();
  }

  /** Call this at once. Rejects if the engine ends or is silent for long before its first word. */
  ready(): Promise<void> {
    this.expectWord();
    return new Promise((resolve, reject) => ([this.began, this.failed] = [resolve, reject]));
  }

  /** Throws `EngineEnded`. */
  request(message: ToEngine, isModule: boolean): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) return reject(new EngineEnded(false, this.refused));
      this.waiting.set(message.id, { isModule, resolve, reject });
      if (this.waiting.size === 1) this.watch();
      this.tell(message);
    });
  }

  /** Sends a message that gets no answer. */
  tell(message: ToEngine): void {
    if (this.isOpen) this.messages.send(message).catch(() => this.end());
  }

  async close(): Promise<void> {
    if (this.isOpen) await this.channel.close().catch(() => undefined);
    this.end();
  }

  private async listen(): Promise<void> {
    try {
      for await (const message of this.messages.received()) {
        this.began();
        if ('refused' in message) {
          this.refused = message.refused;
        } else if ('id' in message) {
          this.waiting.get(message.id)?.resolve(message);
          this.waiting.delete(message.id);
        }
        this.watch();
      }
    } catch {
      // `end` tells the requests.
    }
    this.end();
  }

  private watch(): void {
    this.cancel();
    if (this.waiting.size > 0) this.expectWord();
  }

  private expectWord(): void {
    const { clock, silentMsMax = ENGINE_SILENT_MS_MAX } = this.options;
    this.cancel = clock.after(silentMsMax, () => this.end());
  }

  private end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.cancel();
    this.giveUp();
    this.failed(new Error('it ended at once'));
    const all = [...this.waiting.values()];
    const blamed = all.find(({ isModule }) => !isModule) ?? all[0];
    for (const one of all) one.reject(new EngineEnded(one === blamed, this.refused));
    this.waiting.clear();
  }
}
