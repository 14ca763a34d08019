/** Which slower tests a change reaches, although they do not import it. They run the daemon, which loads its code later. */

/** A suite that is a command of `test/run.js`, with its usual minutes on two idle cores. */
export interface LongSuite {
  readonly command: readonly [string, ...string[]];
  readonly minutes: number;
}

interface Rule {
  readonly changed: RegExp;
  /** The beginnings of the paths of test files. `$1` is the first group of `changed`. */
  readonly tests?: readonly string[];
  /** The same for the crash tests, which `tests` leaves out. */
  readonly crashTests?: readonly string[];
  readonly suites?: readonly LongSuite[];
}

const HYPERVISORS = '^src/modules/hypervisors/';

/** The module of each built-in job that is not one of `hypervisors`. */
const JOBS = {
  'defragment-hypervisors': 'defragment',
  'patch-compliance': 'patching',
  'read-bounces': 'patching',
  'roll-services': 'rolling-updates',
  'scale-osism': 'osism',
  'update-ai-factory': 'ai-factory',
  'update-edpm': 'edpm',
  'upgrade-backend-ai': 'backend-ai',
  'upgrade-osism': 'osism',
  'watch-announcements': 'ai-factory',
};

/** A job's files count as steps of its module. */
export function asSourcePath(path: string): string {
  const job = /^jobs\/(?:declarations\/)?([\w-]+)\.ts$/.exec(path)?.[1];
  if (job === undefined) return path;
  return `src/modules/${(JOBS as Record<string, string>)[job] ?? 'hypervisors'}/steps/${job}.ts`;
}

export const RULES: readonly Rule[] = [
  // A part of the source.
  { changed: /^src\/((?:core|modules)\/[^/]+|simulation|migrations)\//, tests: ['test/$1/'] },
  { changed: /^src\/core\/(engine|yaml-jobs|http)\//, crashTests: ['test/core/$1/'] },
  // What only the commands put together.
  { changed: /^src\/core\/(?:actions|config|health|installation)\//, tests: ['test/core/cli/'] },
  // A job's steps, or something that is stored.
  {
    changed: /^src\/(modules\/[^/]+)\/(?:.*\/)?(?:steps|tables)\//,
    tests: ['test/stored/'],
    crashTests: ['test/$1/'],
  },
  { changed: /^src\/(?:migrations|core\/engine)\//, tests: ['test/stored/'], crashTests: ['test/stored/'] },
  // The manual, and the examples that it shows.
  { changed: /\.md$|^config\//, tests: ['test/manual/'] },
  // Rings, stops or signs of life.
  {
    changed: new RegExp(
      `${HYPERVISORS}(?:harm/|planner/rings/|tables/(?:trial|reboot-breakers|signs-of-life))`,
    ),
    suites: [{ command: ['harms'], minutes: 40 }],
  },
  // Who may hold or act on a host, and what the pages say of that.
  {
    changed: new RegExp(
      `${HYPERVISORS}(?:obstacles/|machine/compute-service/|reboot/(?:maintenance|orphans|waits|reinstall)/|outlook/history/|tables/(?:claims|hold|read-ho|maintenance))|^test/suites/meetings/`,
    ),
    suites: [{ command: ['meetings'], minutes: 60 }],
  },
  // Plans, deadlines, or the words of mails and `status`.
  {
    changed: new RegExp(`${HYPERVISORS}(?:campaign|planner|outlook|notices)/|^test/suites/promises/`),
    tests: ['test/suites/promises/'],
    suites: [{ command: ['promises'], minutes: 18 }],
  },
  // A request to OpenStack.
  { changed: /^src\/modules\/openstack\/api\//, suites: [{ command: ['lab'], minutes: 80 }] },
  // A command on a host.
  {
    changed: new RegExp(`${HYPERVISORS}(?:machine/(?:probes|next-boot)|updates/package-managers)/`),
    suites: [{ command: ['hypervisors', 'whole-cloud'], minutes: 30 }],
  },
  // The console.
  {
    changed: /^src\/(?:core\/console|modules\/[^/]+\/pages)\//,
    tests: ['test/core/console/'],
    suites: [{ command: ['platforms', 'console'], minutes: 25 }],
  },
  // A package.
  {
    changed: /^config\/deploy\/|^Dockerfile$/,
    suites: [{ command: ['platforms', 'deployment'], minutes: 14 }],
  },
];

/** It is chosen if it imports a change. */
export const FUZZ = {
  file: 'test/suites/fuzz/parsers.ts',
  suite: { command: ['fuzz'], minutes: 2 },
} as const;
