/** What .ci/run runs. */

/** In their order. The workflow has a job for each. */
export const CI_PARTS = /** @type {const} */ ([
  'check',
  'bench',
  'test',
  'system',
  'promises',
  'crash',
  'containers',
  'lab',
]);

/** The files of the long suites that .ci/run runs. Each stands for one way in which Nightshift can break. */
export const IN_CI = {
  crash: [
    // A kill at every boundary of a journal: a campaign, a YAML job, and mails to owners.
    'test/modules/hypervisors/jobs/reboot-hypervisors-crash.test.ts',
    'test/core/yaml-jobs/crash.test.ts',
    'test/modules/patching/jobs/patch-compliance-crash.test.ts',
    // Real daemons that are killed or stopped.
    'test/core/engine/processes.test.ts',
    'test/core/engine/outbox-killed.test.ts',
    // A restore of Redis during a campaign and a drain.
    'test/modules/hypervisors/nights/restore-killed.test.ts',
    // Random requests to the API.
    'test/core/http/fuzz.test.ts',
  ],
  // Every supported version of Redis and Valkey.
  containers: ['test/suites/containers/redis.containers.ts'],
  // A night on a real Nova, with one reboot and four faults.
  lab: ['test/suites/lab/reboot-hypervisors-obstacles.lab.ts'],
};

/** The seeds of the test of the promises. */
export const PROMISES_IN_CI = ['--seed', '1', '--count', '6', '--quick'];
