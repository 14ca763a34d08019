/** A job is warned of the secrets and local commands that its children would lack. */
import { expect, it } from 'vitest';
import { warnOfChildGrants } from '../../../src/core/installation/child-grants.ts';
import { readYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';

const STEPS = {
  release: { job: { name: 'deploy' } },
  deploy: { job: { name: 'backup' } },
  backup: { script: { text: 'true', local: true }, env: { TOKEN: '{{ secrets.token }}' } },
};
const JOBS = new Map(
  Object.entries(STEPS).map(([name, step]) => {
    const read = readYamlJob(name, JSON.stringify({ summary: name, steps: [step] }));
    if ('faults' in read) throw new Error(JSON.stringify(read.faults));
    return [name, read];
  }),
);

it.for([
  [['release', 'deploy'], ['release', 'deploy'], []],
  [['deploy', 'backup'], ['release', 'deploy'], ['Add release to `secrets.token.jobs`.']],
  [['release', 'deploy'], ['release'], ['Add deploy to `localCommands.jobs`.']],
])('with the secret for %j and local commands for %j, it advises %j', ([ofSecret, ofLocal, advice]) => {
  const grants = { secrets: { token: { jobs: ofSecret } }, localCommands: { jobs: ofLocal } };

  const warnings = warnOfChildGrants(JOBS, grants as unknown as Parameters<typeof warnOfChildGrants>[1]);

  expect(warnings.map((warning) => /Add .*/.exec(warning)?.[0])).toEqual(advice);
});
