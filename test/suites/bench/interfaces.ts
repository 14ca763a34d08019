/**
 * Benchmark of the main features as their users meet them: by the command line, the API and the console of a real
 * daemon, on a small and a large site.
 *
 *   node test/suites/bench/interfaces.ts [--json] [--only PART,PART] [--hosts 24,700] [--rounds 3]
 *
 * Exit codes: 0 all goals are met, 1 one is missed.
 */
import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { type Figure, machineWith, renderMarkdown } from './figures.ts';
import { exitCodeOf, sized } from './size.ts';

/** Measures a site with this many hosts. Figures of different sites share a row if their `what` is the same. */
type Part = (
  hosts: number,
  rounds: number,
) => Promise<Figure[] | AsyncIterable<Figure>> | AsyncIterable<Figure>;

const parts: Readonly<Record<string, Part>> = {
  start: async (hosts, rounds) => (await import('./interfaces-start.ts')).measureStart(hosts, rounds),
  'dry-run': async (hosts) => (await import('./interfaces-night.ts')).measureDryRun(hosts),
  outage: async (hosts) => (await import('./interfaces-night.ts')).measureOutagePreviews(hosts),
  shutdown: async (hosts) => (await import('./interfaces-shutdown.ts')).measureShutdown(hosts),
  life: async (hosts) => (await import('./interfaces-night.ts')).measureLifePreviews(hosts),
  jobs: async (hosts) => (await import('./interfaces-night.ts')).measureJobs(hosts),
  platforms: async (hosts) => (await import('./interfaces-platforms.ts')).measurePlatforms(hosts),
  queue: async (hosts, rounds) => (await import('./interfaces-runs.ts')).measureQueues(hosts, rounds),
  triggers: async (_, rounds) => (await import('./interfaces-runs.ts')).measureTriggers(rounds),
  servers: async (hosts, rounds) => (await import('./interfaces-servers.ts')).measureServers(hosts, rounds),
  burst: async () => (await import('./interfaces-bulk.ts')).measureBurst(),
  evidence: async (hosts) => (await import('./interfaces-bulk.ts')).measureEvidence(hosts),
};

const { values } = parseArgs({
  options: {
    json: { type: 'boolean' },
    only: { type: 'string', default: Object.keys(parts).join() },
    rounds: { type: 'string', default: sized({ full: '3', tiny: '1' }) },
    hosts: { type: 'string', default: sized({ full: '24,700', tiny: '4' }) },
  },
});
const chosen = values.only.split(',').map((name) => {
  const measure = parts[name];
  if (measure === undefined)
    throw new Error(`There is no part ${name}. Choose from: ${Object.keys(parts).join(', ')}.`);
  return { name, measure };
});
const sizes = values.hosts.split(',').map(Number);

const figures: (Figure & { readonly hosts: number })[] = [];
for (const { name, measure } of chosen) {
  for (const hosts of sizes) {
    console.error(`Measuring: ${name}, with ${hosts} hosts.`);
    for await (const figure of await measure(hosts, Number(values.rounds))) {
      console.error(`  ${figure.what}: ${figure.figure}`);
      figures.push({ ...figure, hosts });
    }
  }
}
const machine = machineWith('private');
console.log(values.json ? JSON.stringify({ machine, figures }, undefined, 2) : renderTable());
process.exitCode = exitCodeOf({ missed: figures.some(({ met }) => met === false) });

/** A goal is met if every site meets it. The goal and the method of a row are those of its last site. */
function renderTable(): string {
  const head = ['what', ...sizes.map((hosts) => `${hosts} hosts`), 'goal', 'met', 'how'];
  const rows = [...Map.groupBy(figures, ({ what }) => what)].map(([what, row]) => {
    const verdicts = row.flatMap(({ met }) => met ?? []);
    const verdict = verdicts.includes(false) ? 'NO' : 'yes';
    return [
      what,
      ...sizes.map((size) => row.find(({ hosts }) => hosts === size)?.figure ?? ''),
      row.at(-1)?.bar ?? '',
      verdicts.length === 0 ? '' : verdict,
      row.at(-1)?.how ?? '',
    ];
  });
  return [machine, '', ...renderMarkdown(head, rows)].join('\n');
}
