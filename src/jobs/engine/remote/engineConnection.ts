/** A connection to one engine, which runs scripts in the order of their requests. */
import type { Clock, SecureChannel } from '../../../core/ports.js';
import { ENGINE_SILENT_MS_MAX } from '../limits.js';
import type { Scratch } from '../fileContent.js';
import {
  MessageStream,
  type IncomingAttachment,
  type OutgoingAttachment,
  type MessageFromEngine,
  type MessageToEngine,
} from './messages.js';

export interface EngineConnectionOptions {
  readonly clock: Clock;
  readonly createScratch: () => Scratch;
  readonly silentMsMax?: number;
}

/** The engine exited, or the worker disconnected from it, before it responded. */
export class EngineEndedError extends Error {
  /**
   * `isBlamed`: this request was running, so it may have crashed the engine. `refused`: the
   * engine's reason, if it refused this worker.
   */
  constructor(
    readonly isBlamed: boolean,
    readonly refused: string | null = null,
  ) {
    super('the engine ended');
  }
}

export type EngineResponse = Extract<MessageFromEngine, { readonly id: number }> & {
  readonly attachment: IncomingAttachment;
};

interface PendingRequest {
  /**
   * True for a WebAssembly module. It runs on its own thread, so scripts get the blame for a crash.
   */
  readonly isModule: boolean;
  readonly resolve: (answer: EngineResponse) => void;
  readonly reject: (error: EngineEndedError) => void;
}

export class EngineConnection {
  isOpen = true;
  /** The number of scripts that this engine holds for us. */
  load = 0;
  private readonly messages: MessageStream<MessageToEngine, MessageFromEngine>;
  /** Requests without an answer, the oldest first. */
  private readonly pending = new Map<number, PendingRequest>();
  private cancelTimeout: () => void = () => undefined;
  private refused: string | null = null;
  private readiness: PromiseWithResolvers<void> | undefined;

  /** `giveUp` kills the engine's process or closes the connection to it, even if it is busy. */
  constructor(
    private readonly channel: SecureChannel,
    private readonly giveUp: () => void,
    private readonly options: EngineConnectionOptions,
  ) {
    this.messages = new MessageStream(channel);
    void this.listen();
  }

  /**
   * Waits for the engine's first message; call it right after the constructor. Rejects if the
   * engine exits or times out first.
   */
  ready(): Promise<void> {
    this.startTimeout();
    return (this.readiness = Promise.withResolvers()).promise;
  }

  /** Throws `EngineEndedError`. */
  request(
    message: MessageToEngine,
    isModule: boolean,
    attachment?: OutgoingAttachment,
  ): Promise<EngineResponse> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) return reject(new EngineEndedError(false, this.refused));
      this.pending.set(message.id, { isModule, resolve, reject });
      if (this.pending.size === 1) this.resetTimeout();
      this.send(message, attachment);
    });
  }

  /** Sends a message without waiting for a response. */
  send(message: MessageToEngine, attachment?: OutgoingAttachment): void {
    if (this.isOpen) this.messages.send(message, attachment).catch(() => this.end());
  }

  async close(): Promise<void> {
    if (this.isOpen) await this.channel.close().catch(() => undefined);
    this.end();
  }

  private async listen(): Promise<void> {
    try {
      for await (const [message, attachment] of this.messages.received(
        this.options.createScratch,
      )) {
        this.readiness?.resolve();
        if ('refused' in message) this.refused = message.refused;
        if ('id' in message && this.pending.has(message.id)) {
          this.pending.get(message.id)?.resolve({ ...message, attachment });
          this.pending.delete(message.id);
        } else attachment.close();
        this.resetTimeout();
      }
    } catch {
      // `end` rejects the pending requests.
    }
    this.end();
  }

  private resetTimeout(): void {
    this.cancelTimeout();
    if (this.pending.size > 0) this.startTimeout();
  }

  private startTimeout(): void {
    const { clock, silentMsMax = ENGINE_SILENT_MS_MAX } = this.options;
    this.cancelTimeout = clock.after(silentMsMax, () => this.end());
  }

  private end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.cancelTimeout();
    this.giveUp();
    this.readiness?.reject(new Error('it ended at once'));
    const all = [...this.pending.values()];
    const blamed = all.find(({ isModule }) => !isModule) ?? all[0];
    for (const one of all) one.reject(new EngineEndedError(one === blamed, this.refused));
    this.pending.clear();
  }
}
