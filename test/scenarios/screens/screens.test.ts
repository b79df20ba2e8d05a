import { describeScenarios } from '../runner/simulated.js';

describeScenarios('screens');
