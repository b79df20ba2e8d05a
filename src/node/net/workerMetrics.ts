/** A worker's metrics for Prometheus. No label names a job, since their number has no bound. */
import { createMetricsRegistry, type RenderMetrics } from './metrics.js';

export interface WorkerGauges {
  readonly running: () => number;
  readonly slots: () => number;
  /** Jobs that a worker could take now. */
  readonly due: () => number;
  /** Scripts that wait for an event, without a worker. */
  readonly waiting: () => number;
  /** Files that lack a committed change. Only the first few are named. */
  readonly unwritten: () => {
    readonly named: readonly { readonly path: string }[];
    readonly total: number;
  };
  /** The number of problems under each check of `wn doctor`. */
  readonly problems: () => Promise<Readonly<Record<string, number>>>;
}

export interface WorkerMetrics {
  readonly jobEnded: (state: string, ms: number) => void;
  readonly stepEnded: (call: string, ms: number) => void;
  readonly text: RenderMetrics;
}

const SECONDS = [0.001, 0.005, 0.02, 0.1, 0.5, 2, 10, 60, 600, 3_600];

export async function createWorkerMetrics(gauges: WorkerGauges): Promise<WorkerMetrics> {
  const { prometheus, registers, gauge, timer, text } = await createMetricsRegistry();
  gauge('wn_worker_jobs_running', 'Jobs that run now.', gauges.running);
  gauge('wn_worker_slots', 'Jobs that can run at a time.', gauges.slots);
  gauge('wn_worker_jobs_due', 'Jobs that wait for a worker.', gauges.due);
  gauge('wn_worker_jobs_waiting', 'Scripts that wait for an event.', gauges.waiting);
  const unwritten = (): number => gauges.unwritten().total;
  gauge('wn_worker_unwritten_files', 'Files in this copy that lack a committed change.', unwritten);
  new prometheus.Gauge({
    name: 'wn_worker_unwritten_file',
    help: 'The first few of those files.',
    registers,
    labelNames: ['path'],
    collect() {
      this.reset();
      for (const { path } of gauges.unwritten().named) this.set({ path }, 1);
    },
  });
  new prometheus.Gauge({
    name: 'wn_worker_problems',
    help: 'What keeps this copy’s work from being sent or accepted.',
    registers,
    labelNames: ['check'],
    async collect() {
      for (const [check, count] of Object.entries(await gauges.problems()))
        this.set({ check }, count);
    },
  });
  const help = 'Time on this worker, by how it ended.';
  const jobs = timer('wn_worker_job_seconds', help, SECONDS, 'state');
  const steps = timer('wn_worker_step_seconds', 'Steps of scripts, by kind.', SECONDS, 'call');
  return {
    jobEnded: (state, ms) => jobs(ms, { state }),
    stepEnded: (call, ms) => steps(ms, { call }),
    text,
  };
}
