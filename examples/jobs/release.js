// Builds a release, waits for an approval, and publishes it.
//
//   wn job submit release.js --input version=1.4
//   wn job answer release yes
//
// The token is in ~/.config/wn/secrets.yaml of the worker's machine:
//
//   RELEASE_TOKEN: {value: Bearer abc, for: ['https://hooks.example/']}

export default async function (job, { version, at, announce }) {
  // The build gets a folder with exactly the files of that revision, by default those of the submit.
  at ??= await job.state();
  await job.submit(['make', 'dist'], { at, output: 'dist', env: { VERSION: version } });
  if (!(await job.ask(`Ship ${version}?`))) return 'not shipped';
  if (announce !== undefined) {
    await job.http.post(announce, {
      body: { version },
      secret: { authorization: 'RELEASE_TOKEN' },
    });
  }
  await job.set(`releases/${version}.md`, { status: 'shipped' });
  return `shipped ${version}`;
}
