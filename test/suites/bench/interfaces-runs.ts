/** The parts of `bench:interfaces` about runs that wait for each other, and about many triggers at once. */
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { eventually } from '../../support/engine.ts';
import { openSite } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { type Figure, median, spread } from './figures.ts';
import { fetchWhenAvailable, startMeteredDaemon } from './metered-daemon.ts';
import { sized } from './size.ts';

const QUEUED = sized({ full: 20, tiny: 2 });
const QUEUE_WITHIN_S = 3;
const TRIGGERS = sized({ full: 10, tiny: 2 });
const [FEW_HOSTS, MANY_HOSTS] = [10, sized({ full: 5000, tiny: 20 })];
const MOST_TIMES = 2;
const TOKEN = `ns_${'b'.repeat(43)}`;

/** In seconds, from the first request until all runs have succeeded. `cpu` is that of the daemon and Redis. */
interface Cost {
  readonly wall: number;
  readonly cpu: number;
}

export async function measureQueues(hosts: number, rounds: number): Promise<Figure[]> {
  await using site = await openRunSite(hosts);
  const cases = {
    'of a job with `overlap: queue`': () => site.trigger('queued', QUEUED, () => ({})),
    'for one host': () => site.trigger('on-host', QUEUED, () => ({ onlyHosts: ['node0'] })),
  };
  const figures: Figure[] = [];
  for (const [which, trigger] of Object.entries(cases)) {
    const costs = await repeat(rounds, trigger);
    const walls = costs.map(({ wall }) => wall);
    figures.push({
      what: `${QUEUED} runs ${which}`,
      figure: `${median(walls).toFixed(1)} s`,
      bar: `≤ ${QUEUE_WITHIN_S} s`,
      met: median(walls) <= QUEUE_WITHIN_S,
      how: `${spread(walls, { unit: 's', digits: 1 })}; ${medianCpu(costs).toFixed(1)} s of CPU; one HTTP step each`,
    });
  }
  return figures;
}

/** The sizes of the inventories do not depend on that of the site. */
export async function measureTriggers(rounds: number): Promise<Figure[]> {
  const [few, many] = [await costOfTriggers(FEW_HOSTS, rounds), await costOfTriggers(MANY_HOSTS, rounds)];
  const compare = (kind: keyof typeof few) => ({
    figure: `${(many[kind] / few[kind]).toFixed(1)} × the CPU time with ${FEW_HOSTS} hosts`,
    how: `${many[kind].toFixed(2)} s to ${few[kind].toFixed(2)} s in the daemon and Redis; n=${rounds}`,
  });
  const what = `${TRIGGERS} triggers with ${MANY_HOSTS} hosts in the inventory`;
  return [
    {
      what,
      ...compare('unchanged'),
      bar: `≤ ${MOST_TIMES} ×`,
      met: many.unchanged <= MOST_TIMES * few.unchanged,
    },
    { what: `${what}, just after an edit of it`, ...compare('edited') },
  ];
}

async function costOfTriggers(hosts: number, rounds: number): Promise<{ unchanged: number; edited: number }> {
  await using site = await openRunSite(hosts);
  const trigger = () => site.trigger('on-host', TRIGGERS, (n) => ({ onlyHosts: [`node${n}`] }));
  const unchanged = medianCpu(await repeat(rounds, trigger));
  const edited = await repeat(rounds, () => {
    site.editInventory();
    return trigger();
  });
  return { unchanged, edited: medianCpu(edited) };
}

async function repeat(rounds: number, measure: () => Promise<Cost>): Promise<Cost[]> {
  const costs: Cost[] = [];
  for (let round = 0; round < rounds; round += 1) costs.push(await measure());
  return costs;
}

function medianCpu(costs: readonly Cost[]): number {
  return median(costs.map(({ cpu }) => cpu));
}

/** A daemon with the default settings, which has executed one run. Its jobs call a web server in this process. */
async function openRunSite(hosts: number) {
  let calls = 0;
  const server = createServer((_, response) => response.end(String(++calls))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const [site, port] = await Promise.all([openSite(), freePort()]);
  const close = async (): Promise<void> => {
    server.close().closeAllConnections();
    await site.close();
  };

  let edits = 0;
  function editInventory(): void {
    const entry = (n: number) => `  node${n}: { address: 10.0.${n >> 8}.${n & 255}, groups: [web] }\n`;
    site.write(
      'hosts.yaml',
      `# Edit ${++edits}\nhosts:\n${Array.from({ length: hosts }, (_, n) => entry(n)).join('')}`,
    );
  }
  editInventory();
  const steps = [
    {
      name: 'call',
      http: { method: 'POST', url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` },
    },
  ];
  const jobs = {
    queued: { overlap: 'queue' },
    'on-host': { targets: { from: 'hosts', where: { group: 'web' } } },
  };
  mkdirSync(join(site.dir, 'jobs'));
  for (const [name, job] of Object.entries(jobs))
    site.write(`jobs/${name}.yaml`, JSON.stringify({ summary: 'Call a server', ...job, steps }));
  const token = { name: 'bench', may: 'operate', sha256: createHash('sha256').update(TOKEN).digest('hex') };
  site.write(
    'nightshift.yaml',
    JSON.stringify({
      dryRun: false,
      stateDir: 'state',
      jobsDir: 'jobs',
      http: { listen: `127.0.0.1:${port}`, tokens: [token] },
      operators: { mail: ['ops@example.org'] },
      inventories: { site: { file: 'hosts.yaml' } },
      jobs: { queued: { armed: true }, 'on-host': { armed: true } },
    }),
  );

  async function startRun(job: string, options: object): Promise<string> {
    const response = await fetchWhenAvailable(`http://127.0.0.1:${port}/api/v1/jobs/${job}/runs`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${TOKEN}`,
        'content-type': 'application/json',
        'idempotency-key': randomUUID(),
      },
      body: JSON.stringify({ go: true, options }),
    });
    if (!response.ok) throw new Error(`${job} was not started: ${await response.text()}`);
    return ((await response.json()) as { id: string }).id;
  }

  try {
    const daemonCpu = await startMeteredDaemon(site);
    await eventually('the API', () =>
      fetch(`http://127.0.0.1:${port}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    const trigger = async (job: string, count: number, optionsOf: (n: number) => object): Promise<Cost> => {
      const before = { calls, cpu: daemonCpu(), at: performance.now() };
      const runs = await Promise.all(Array.from({ length: count }, (_, n) => startRun(job, optionsOf(n))));
      await eventually(
        'the end of all runs',
        async () => (await site.redis.zcard('{nightshift}:open')) === 0,
      );
      const cost = { wall: (performance.now() - before.at) / 1000, cpu: daemonCpu() - before.cpu };
      const states = await Promise.all(
        runs.map((run) => site.redis.hget(`{nightshift}:run:${run}`, 'state')),
      );
      if (states.some((state) => state !== 'succeeded') || calls - before.calls !== count)
        throw new Error(
          `${count} runs made ${calls - before.calls} calls, and ended as ${states.join(', ')}`,
        );
      return cost;
    };
    await trigger('on-host', 1, () => ({ onlyHosts: ['node0'] }));
    return { trigger, editInventory, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}
