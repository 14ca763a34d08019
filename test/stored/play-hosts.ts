/** Runs of a YAML job that have left hosts unfinished. Each value of the option `env` has a story of its own. */
import { DISMISSED_FAILURES } from '../../src/core/engine/open-failures.ts';
import { openWebFleet, request, type WebFleet } from '../core/yaml-jobs/support/web-fleet.ts';
import type { TestBed } from '../support/engine.ts';

const STORIES = ['failed', 'retried', 'dismissed', 'killed', 'overtaken', 'undone', 'late'] as const;

/** The first run of each story, and what the release has listed as open in the end. */
export interface HostStories {
  readonly runs: Readonly<Record<(typeof STORIES)[number], string>>;
  readonly open: readonly { readonly run: string; readonly hosts: readonly string[] }[];
}

export function openStoryFleet(testBed: TestBed): Promise<WebFleet> {
  const options = { version: { type: 'string', default: '1' }, env: { type: 'enum', values: STORIES } };
  const steps = [request('fetch', 'idempotent'), request('stop', 'idempotent'), request('install')];
  const job = { options, targets: { batch: 2 }, steps, finally: [request('start')] };
  const inPhases = {
    ...job,
    targets: { batch: 4, maxFailed: 1 },
    steps: steps.toSpliced(2, 0, request('migrate', 'idempotent', 'all')),
  };
  return openWebFleet(testBed, ['a', 'b', 'c', 'd'], job, {
    place: 'nightshift',
    others: { upgrade: inPhases },
  });
}

export async function playHosts(fleet: WebFleet): Promise<HostStories> {
  const { engine, work } = fleet;
  const run = async (env: string, ...broken: string[]) =>
    (await fleet.run({ env, version: '3' }, ...broken)).id;
  const upgrade = async (env: string, ...broken: string[]) =>
    (await work(await fleet.start({ env, version: '3' }, true, 'upgrade'), ...broken)).id;
  await fleet.run({ env: 'failed', version: '2' });
  const failed = await run('failed', 'fetch a');
  const retried = await run('retried', 'install a', 'install b');
  await work(await fleet.retry(retried), 'install b');
  const dismissed = await run('dismissed', 'install c');
  await engine.control.setRow(
    { table: DISMISSED_FAILURES, key: dismissed, value: dismissed },
    { by: 'kim', why: '' },
  );
  const overtaken = await run('overtaken', 'install a');
  await fleet.run({ env: 'overtaken', version: '5' });
  const undone = await upgrade('undone', 'stop a', 'stop b');
  const late = await upgrade('late', 'stop d', 'install a');
  const killed = await fleet.start({ env: 'killed', version: '3' });
  fleet.onRequest = async ({ step, host }) => step === 'stop' && host === 'c' && fleet.kill(killed);
  await work(killed);
  const runs = { failed, retried, dismissed, killed, overtaken, undone, late };
  return { runs, open: await listOpen(fleet) };
}

export async function listOpen({ engine }: WebFleet): Promise<HostStories['open']> {
  const open = (await engine.failures()).flatMap((job) => job.open);
  return open.map(({ run, targets, unreached }) => ({ run, hosts: targets.concat(unreached).toSorted() }));
}
