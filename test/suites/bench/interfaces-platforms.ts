/**
 * The jobs for platforms, clustered services and mailboxes. Each plays a test that comes with it, enlarged to the size of
 * the site. Hosts and mailboxes answer from that test, so the figures leave out SSH and IMAP. They answer without
 * waiting, so a stall would not be the daemon's.
 */
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { findTests } from '../../../src/simulation/job-testing/find-tests.ts';
import { openSandbox } from '../../../src/simulation/job-testing/sandbox.ts';
import type { JobTest } from '../../../src/simulation/job-testing/test-file.ts';
import type { Figure } from './figures.ts';

interface Scene {
  readonly job: string;
  /** The beginning of the name of its test. */
  readonly test: string;
  readonly unit: string;
  /** How many of them a site with this many hosts has. */
  count(hosts: number): number;
  enlarge(test: JobTest, count: number): object;
}

const CONTAINERS_PER_NODE = 30;

const names = (prefix: string, count: number): string[] =>
  Array.from(
    { length: count },
    (_, i) => `${prefix}${String(i + 1).padStart(Math.max(2, String(count).length), '0')}`,
  );
/** For the jobs that work on one machine at a time. */
const fewMachines = (hosts: number): number => Math.max(3, Math.round(hosts / 35));

const SCENES: readonly Scene[] = [
  {
    job: 'roll-services',
    test: 'restarts every member',
    unit: 'members',
    count: fewMachines,
    enlarge: (_, count) => ({
      options: { clusters: { storage: { units: ['etcd'], members: names('member', count) } } },
    }),
  },
  {
    job: 'upgrade-osism',
    test: 'applies the roles',
    unit: 'nodes',
    count: (hosts) => hosts,
    enlarge({ commands }, count) {
      const others = names('other', CONTAINERS_PER_NODE).map((name) => `${name} o1 o1 2024.2\n`);
      const onAll = (output: string): string =>
        names('node', count)
          .map((node) => output.replace('ctl1', node) + others.join(''))
          .join('');
      return {
        commands: commands.map((stub) =>
          stub.command.includes('docker inspect') ? { ...stub, stdout: onAll(stub.stdout) } : stub,
        ),
      };
    },
  },
  {
    job: 'update-edpm',
    test: 'updates the packages',
    unit: 'nodes',
    count: (hosts) => hosts,
    enlarge(test, count) {
      const nodes = JSON.stringify(Object.fromEntries(names('hv', count).map((name) => [name, {}])));
      const enlarged = JSON.parse(JSON.stringify(test).replace('{"hv01":{}}', nodes)) as object;
      return { ...enlarged, cloud: { ...test.cloud, hypervisors: count } };
    },
  },
  {
    job: 'upgrade-backend-ai',
    test: 'notifies users',
    unit: 'agents',
    count: fewMachines,
    enlarge: ({ options }, count) => ({
      options: { ...options, components: { manager: ['m1'], agent: names('agent', count) } },
    }),
  },
  {
    job: 'update-ai-factory',
    test: 'provisions each compute node',
    unit: 'nodes',
    // The simulated cloud has disabled its eleventh host.
    count: (hosts) => Math.min(10, fewMachines(hosts)),
    enlarge: (test, count) => ({
      ...(JSON.parse(
        JSON.stringify(test).replace('["hv01","hv02"]', JSON.stringify(names('hv', count))),
      ) as object),
      cloud: { ...test.cloud, hypervisors: 2 * count, servers: 4 * count },
    }),
  },
  {
    job: 'watch-announcements',
    test: '',
    unit: 'mails',
    count: (hosts) => hosts,
    enlarge({ mailboxes }, count) {
      const [release = ''] = mailboxes.announcements ?? [];
      const chatter = names('question', count - 1).map((name) =>
        release
          .replace('<240@', `<${name}@`)
          .replace(
            /Subject: .*/s,
            `Subject: A ${name}\nMessage-ID: <${name}@ai-factory.example>\n\nHello.\n`,
          ),
      );
      return { mailboxes: { announcements: [...chatter, release] } };
    },
  },
  {
    job: 'read-bounces',
    test: '',
    unit: 'bounces',
    count: (hosts) => 2 * hosts,
    enlarge: ({ at }, count) => ({
      mailboxes: { bounces: names('owner', count).map((name) => bounceOf(name, at)) },
    }),
  },
];

export async function* measurePlatforms(hosts: number): AsyncIterable<Figure> {
  const { jobs, suites } = await findTests(
    SCENES.map(({ job }) => job),
    {},
  );
  const sandbox = await openSandbox(jobs);
  try {
    for (const { job, test: name, unit, ...scene } of SCENES) {
      const test = suites.find((suite) => suite.job === job)!.tests.find((one) => one.name.startsWith(name))!;
      // Loads and compiles the code.
      await sandbox.run(job, test);
      const count = scene.count(hosts);
      const large = { ...test, ...scene.enlarge(test, count), within: 90 * DAY_MS };
      const before = process.cpuUsage();
      const { run, steps } = await sandbox.run(job, large);
      const { user, system } = process.cpuUsage(before);
      if (run.state !== 'succeeded') throw new Error(`${job} is ${run.state}: ${run.error}`);
      yield {
        what: `a run of \`${job}\``,
        figure: `${count} ${unit}: ${((user + system) / 1e6).toFixed(1)} s, ${steps.length} steps`,
        how: 'n=1, CPU time of the engine and the simulation',
      };
    }
  } finally {
    await sandbox.close();
  }
}

function bounceOf(name: string, at: string): string {
  return `Delivered-To: bounces+b=${name}=site.example@example.org
Date: ${new Date(at).toUTCString()}
Content-Type: multipart/report; report-type=delivery-status; boundary=b

--b
Content-Type: message/delivery-status

Reporting-MTA: dns; mx.site.example

Final-Recipient: rfc822; ${name}@site.example
Action: failed
Status: 5.1.1

--b--
`;
}
