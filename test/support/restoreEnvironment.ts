/**
 * Restores the environment after each test file; `.mocharc.json` names this file. A scheduled run sets
 * the variables of its process, such as `PATH`, and in a test that process goes on with other files.
 */
const original = { ...process.env };

export const mochaHooks = {
  afterAll(): void {
    for (const name of Object.keys(process.env)) if (!(name in original)) delete process.env[name];
    Object.assign(process.env, original);
  },
};
