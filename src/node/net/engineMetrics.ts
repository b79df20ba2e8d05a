/** The metrics of a shared engine for Prometheus. */
import { createMetricsRegistry, type RenderMetrics } from './metrics.js';

export interface EngineMetrics {
  /** Records how long a script computed between a step's outcome and its next steps. */
  readonly turnEnded: (ms: number) => void;
  readonly text: RenderMetrics;
}

const SECONDS = [0.0001, 0.001, 0.005, 0.02, 0.1, 0.5, 2, 10];

export async function createEngineMetrics(gauges: {
  readonly workers: () => number;
  readonly scripts: () => number;
}): Promise<EngineMetrics> {
  const { gauge, timer, text } = await createMetricsRegistry();
  gauge('wn_engine_workers', 'Workers that are connected.', gauges.workers);
  gauge('wn_engine_scripts', 'Scripts that run or wait for a step.', gauges.scripts);
  const help = 'Time from a step’s outcome to the script’s next steps.';
  return { turnEnded: timer('wn_engine_turn_seconds', help, SECONDS), text };
}
