/** What .ci/run runs. All of it must fit into 30 minutes on two cores, so whoever adds a file looks at its minutes. */

/**
 * The parts in their order. The workflow has a job for each. The parts of one stage run side by side, because at least
 * one of them would leave a core idle.
 */
export const CI_STAGES = /** @type {const} */ ([
  ['check', 'bench', 'compatibility', 'containers'],
  ['test'],
  ['system', 'lab'],
  ['crash', 'promises', 'meetings'],
]);

export const CI_PARTS = CI_STAGES.flat();

/** The files of the long suites that .ci/run runs. Each stands for one way in which Nightshift can break. */
export const IN_CI = {
  // The data and the interfaces of every release.
  compatibility: ['test/stored/'],
  system: [
    // The real command and daemon, the manual's examples, and the demo with curl.
    'test/nightshift.system.test.ts',
    'test/core/cli/completion.test.ts',
    'test/core/cli/first-run.system.test.ts',
    'test/core/cli/restore.system.test.ts',
    'test/core/console/pages.test.ts',
    'test/core/http/own-jobs.system.test.ts',
    'test/core/console/buttons-by-day.system.test.ts',
    'test/core/yaml-jobs/run-job.test.ts',
    'test/manual/examples.system.test.ts',
    'test/simulation/demo/readme.system.test.ts',
    // OpenSSH with other shells, Dropbear, sudo, Ansible, Chromium, and the tools of a host's network.
    'test/core/hosts/ssh/ssh.test.ts',
    'test/core/hosts/unusual-hosts.system.test.ts',
    'test/core/yaml-jobs/like-plain-ssh.system.test.ts',
    'test/core/yaml-jobs/ansible.system.test.ts',
    'test/core/console/browser.system.test.ts',
    'test/core/console/teams.system.test.ts',
    'test/modules/hypervisors/machine/probes/host-network.system.test.ts',
    // Prometheus with promtool and the node exporter, and Alertmanager.
    'test/core/http/monitoring.system.test.ts',
    'test/core/monitoring/alertmanager.system.test.ts',
    'test/modules/patching/feeds/prometheus/node-exporter.system.test.ts',
    // Postfix and Dovecot.
    'test/modules/patching/jobs/read-bounces.system.test.ts',
    'test/modules/ai-factory/commands/watch-announcements.system.test.ts',
    // The four jobs and their cloud, with the solver HiGHS.
    'test/contract/cloud/simulator.test.ts',
    'test/modules/openstack/commands/cloud.system.test.ts',
    'test/modules/hypervisors/jobs/reboot-hypervisors.test.ts',
    'test/modules/hypervisors/jobs/reboot-holds.test.ts',
    'test/modules/hypervisors/jobs/reboot-hypervisor-verification.test.ts',
    'test/modules/hypervisors/jobs/reboot-gate.test.ts',
    'test/modules/hypervisors/jobs/reboot-hold-off.test.ts',
    'test/modules/hypervisors/outlook/history/writers.system.test.ts',
    'test/modules/hypervisors/nights/night.system.test.ts',
    'test/modules/hypervisors/nights/bad-kernel.system.test.ts',
    'test/modules/hypervisors/nights/owners.system.test.ts',
    'test/modules/patching/jobs/patch-compliance.test.ts',
    'test/modules/defragment/jobs/defragment-hypervisors.test.ts',
    'test/modules/defragment/planner/solver/highs.system.test.ts',
    'test/modules/ai-factory/jobs/watch-announcements.test.ts',
    'test/modules/ai-factory/commands/update-day.system.test.ts',
    // The other modules, with etcd, dpkg and pyrundeck.
    'test/modules/backend-ai/jobs/upgrade-backend-ai.system.test.ts',
    'test/modules/edpm/jobs/update-edpm.system.test.ts',
    'test/modules/osism/jobs/upgrade-osism.system.test.ts',
    'test/modules/rolling-updates/jobs/roll-services.system.test.ts',
    'test/modules/rolling-updates/restart-guard.system.test.ts',
    'test/modules/rundeck/api.system.test.ts',
  ],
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
  lab: [
    // A night on a real Nova, with one reboot and four faults.
    'test/suites/lab/reboot-hypervisors-obstacles.lab.ts',
    // A kernel from the real apt through its first ring, a stop and the way back.
    'test/suites/lab/round.lab.ts',
  ],
};

/** The pairs of the table of meetings, which its `pairs.ts` lists. */
export const MEETINGS_IN_CI = ['--choice'];

/** The seeds of the test of the promises. */
export const PROMISES_IN_CI = ['--seed', '1', '--count', '2', '--quick'];
