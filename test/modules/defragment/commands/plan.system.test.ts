/** `nightshift plan defragment` writes plans within the given limits, and `nightshift plan check` validates them. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DefragmentPlan } from '../../../../src/modules/defragment/defragment-plan.ts';
import type { PlanCheck } from '../../../../src/modules/defragment/plan-check.ts';
import type { FleetFile } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { generateFleet } from '../../../suites/bench/fleet-generator.ts';
import { runCommand } from '../../../support/command-hosts.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';

const dir = mkdtempSync(join(tmpdir(), 'ns-plan-'));
const fleet: FleetFile = generateFleet({ seed: 5, hypervisors: 24 });

beforeAll(() => {
  write('fleet.json.gz', gzipSync(JSON.stringify(fleet)));
});
afterAll(() => rmSync(dir, { recursive: true }));

/** A number of equal servers on one hypervisor. */
function alike(count: number) {
  const [first] = fleet.servers;
  return fleet.servers.filter(({ hypervisor }) => hypervisor === first?.hypervisor).slice(0, count);
}

function write(file: string, text: string | Buffer): void {
  writeFileSync(join(dir, file), text);
}

/** Runs without a configuration, a cloud or Redis. */
async function nightshift(...args: readonly string[]) {
  const env = { PATH: process.env.PATH, HOME: dir, ...COMPILE_CACHE };
  return await runCommand({ args: ['plan', ...args], cwd: dir, env });
}

describe('nightshift plan defragment', () => {
  it('keeps within physical memory although the allocation ratio allows more', async () => {
    const names = ['hv1', 'hv2', 'hv3'];
    const hypervisors = names.map((name) => ({ name, vcpus: 64, ramMb: 16_384, ramRatio: 1.5, diskGb: 100 }));
    const servers = names.map((hypervisor) => ({
      id: `on-${hypervisor}`,
      hypervisor,
      vcpus: 1,
      ramMb: 8192,
      diskGb: 1,
    }));
    write(
      'ratio.json',
      JSON.stringify({ format: 'fleet/1', name: 'ratio', groups: [], hypervisors, servers }),
    );

    await nightshift('defragment', '--fleet', 'ratio.json', '--out', 'ratio-plan.json');

    expect(JSON.parse(readFileSync(join(dir, 'ratio-plan.json'), 'utf8'))).toMatchObject({ emptyAfter: 1 });
    expect(await nightshift('check', '--fleet', 'ratio.json', '--plan', 'ratio-plan.json')).toMatchObject({
      exit: 0,
    });
  });

  it('shows how many hypervisors are emptied with how many migrations, and writes a plan that passes the check', async () => {
    const made = await nightshift(
      'defragment',
      '--fleet',
      'fleet.json.gz',
      '--max-moves',
      '60',
      '--out',
      'plan.json',
    );
    const plan = JSON.parse(readFileSync(join(dir, 'plan.json'), 'utf8')) as DefragmentPlan;
    const checked = await nightshift(
      'check',
      '--fleet',
      'fleet.json.gz',
      '--plan',
      'plan.json',
      '--max-moves',
      '60',
    );

    expect(made).toMatchObject({ exit: 0, err: '' });
    expect(plan.emptied.length).toBeGreaterThan(0);
    expect(plan.moves).toBeLessThanOrEqual(60);
    expect(made.out).toContain(
      `${fleet.name}: The plan empties ${plan.emptied.length} hypervisors with ${plan.moves} migrations`,
    );
    expect(made.out).toContain(`${plan.emptyAfter} of 24 hypervisors after the plan, and none before it`);
    expect(made.out).toMatch(/^ *\d+ +hv\S+ +\d+ +\d+ +~/m);
    expect(made.out).toContain('of its servers cannot move (sriov)');
    expect(made.out).toContain('Plan written to plan.json.');
    expect(checked).toEqual({
      exit: 0,
      err: '',
      out: `The plan for ${fleet.name} is valid. It empties ${plan.emptied.length} hypervisors with ${plan.moves} migrations, and leaves ${plan.emptyAfter} empty in total.\n`,
    });
  });

  it('prints a defragmentation plan as JSON, and prints the same plan for the same seed', async () => {
    const args = [
      'defragment',
      '--fleet',
      'fleet.json.gz',
      '--max-moves',
      '30',
      '--seed',
      '3',
      '--json',
    ] as const;
    const first = await nightshift(...args);
    const second = await nightshift(...args);

    expect(JSON.parse(first.out)).toMatchObject({ format: 'plan/1', fleet: fleet.name, seed: 3 });
    expect(second.out).toBe(first.out);
  });

  it('empties no more hypervisors than requested', async () => {
    const { out } = await nightshift('defragment', '--fleet', 'fleet.json.gz', '--wanted', '2', '--json');

    expect(JSON.parse(out)).toMatchObject({ emptyAfter: 2 });
  });

  it('the defragmentation planner treats a hypervisor with only stopped servers as empty, and does not move them', async () => {
    const [home = ''] = fleet.servers.map(({ hypervisor }) => hypervisor);
    const resting = fleet.servers.map((server) =>
      server.hypervisor === home
        ? { ...server, status: 'SHUTOFF', movable: false, pinned: 'does not run' }
        : server,
    );
    write('resting.json', JSON.stringify({ ...fleet, groups: [], servers: resting }));
    const wish = ['--fleet', 'resting.json', '--max-moves', '20'];

    const made = await nightshift('defragment', ...wish, '--out', 'resting-plan.json');
    const checked = await nightshift('check', ...wish, '--plan', 'resting-plan.json');

    expect(made.out).toContain('1 hypervisor is already empty.');
    expect(checked).toMatchObject({ exit: 0, err: '' });
  });

  it('the defragmentation planner stops at the time limit and returns the best plan so far', async () => {
    const { exit, out } = await nightshift(
      'defragment',
      '--fleet',
      'fleet.json.gz',
      '--seconds',
      '0.001',
      '--json',
    );

    expect(exit).toBe(0);
    expect(JSON.parse(out)).toMatchObject({ format: 'plan/1', fleet: fleet.name });
  });

  it('reports every error in an invalid fleet file', async () => {
    const [first, ...others] = fleet.servers;
    write(
      'broken.json',
      JSON.stringify({ ...fleet, servers: [{ ...first, hypervisor: 'hv9', ramMb: -1 }, ...others] }),
    );

    expect(await nightshift('defragment', '--fleet', 'broken.json')).toEqual({
      exit: 2,
      out: '',
      err: [
        'broken.json',
        '  servers[0].ramMb: -1 is too small: it must be at least 0',
        '  servers[0].hypervisor: there is no hypervisor named hv9',
        '2 errors; nothing was done.\n',
      ].join('\n'),
    });
  });

  it.each([
    ['--seconds', '0', 'Must be a number of seconds > 0.'],
    ['--parallel', '0', 'Must be an integer >= 1.'],
    ['--max-moves', '-1', 'Must be an integer >= 0.'],
    ['--wanted', 'many', 'Must be an integer >= 0, or max.'],
  ])('nightshift plan defragment rejects the invalid flag value %s %s', async (option, value, why) => {
    const { exit, err } = await nightshift('defragment', '--fleet', 'fleet.json.gz', option, value);

    expect(exit).toBe(2);
    expect(err).toContain(why);
  });
});

describe('nightshift plan check', () => {
  it('lists the rules that a plan breaks, and exits with an error', async () => {
    const plan: DefragmentPlan = {
      format: 'plan/1',
      fleet: fleet.name,
      seed: 1,
      waves: [[{ server: 'nobody', from: 'hv00000', to: 'hv00001' }]],
      emptied: [],
      emptyBefore: 0,
      emptyAfter: 7,
      bound: 9,
      moves: 1,
      ramMovedMb: 0,
      makespanSeconds: 0,
      makespanBound: 0,
      held: fleet.hypervisors.map(({ name }) => ({ hypervisor: name, why: 'not asked' })),
      warnings: [],
    };
    write('wrong.json', JSON.stringify(plan));
    const args = ['check', '--fleet', 'fleet.json.gz', '--plan', 'wrong.json'] as const;

    const people = await nightshift(...args);
    const programs = await nightshift(...args, '--json');

    expect(people).toMatchObject({ exit: 1, err: '' });
    expect(people.out).toContain(`The plan for ${fleet.name} has 2 violations and must not be executed.`);
    expect(people.out).toContain(
      '  wave 1, nobody from hv00000 to hv00001: there is no server with the ID nobody',
    );
    expect(people.out).toContain('  emptyAfter: the plan says 7, but the actual value is 0');
    expect(JSON.parse(programs.out) as PlanCheck).toMatchObject({ ok: false, outcome: { emptyAfter: 0 } });
  });

  it('reports existing violations in the fleet separately from the violations that the plan causes', async () => {
    const crowded = { id: 'crowd', policy: 'anti-affinity', members: alike(2).map(({ id }) => id) };
    write('crowded.json', JSON.stringify({ ...fleet, groups: [crowded] }));
    await nightshift('defragment', '--fleet', 'crowded.json', '--max-moves', '0', '--out', 'still.json');

    const { exit, out } = await nightshift('check', '--fleet', 'crowded.json', '--plan', 'still.json');

    expect(exit).toBe(0);
    expect(out).toContain(
      `Existing problem in the fleet: server group crowd (anti-affinity) has 2 members on ${alike(2)[0]?.hypervisor}, but allows only 1\n`,
    );
  });

  it('nightshift plan check rejects an invalid defragmentation plan', async () => {
    write('none.json', '{"format":"plan/1"}');

    const { exit, err } = await nightshift('check', '--fleet', 'fleet.json.gz', '--plan', 'none.json');

    expect(exit).toBe(2);
    expect(err).toContain('none.json\n  fleet: is missing');
  });
});
