import { describeScenarios } from '../runner/simulated.js';

describeScenarios('deploy');
