/** When the wait of the suites on real clouds ends, and what it says then. */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { followFiles, followRuns, type Patience, waitForProgress } from './wait-for-progress.ts';

const QUIET_MS = 10;
const CAMPAIGN = 'reboot-hypervisors~20270104T152412Z-52ed';

let stateDir: string;
let now: number;
let looks: number;

beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), 'ns-wait-'));
  mkdirSync(join(stateDir, 'logs'));
  [now, looks] = [0, 0];
  vi.spyOn(performance, 'now').mockImplementation(() => now);
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(stateDir, { recursive: true });
});

function log(run: string, line: object): void {
  const text = JSON.stringify({ job: 'reboot-hypervisors', run, ...line });
  appendFileSync(join(stateDir, 'logs', `${run}.ndjson`), `${text}\n`);
}

/** Each look takes 4 ms of the test's clock. The fifth finds what it looks for. */
function wait(duringLook: () => void, patience: Patience = {}): Promise<string> {
  const look = (): string => {
    [now, looks] = [now + 4, looks + 1];
    duringLook();
    expect(looks).toBe(5);
    return 'found';
  };
  const surroundings = { witnesses: [followRuns(stateDir)], quietMs: QUIET_MS };
  return waitForProgress(look, surroundings, { what: 'hv01 is back', ...patience });
}

const workOnNextHost = () => log(`${CAMPAIGN}~hv0${looks}`, { step: 'reboot', message: 'begins' });
const failure = { message: 'run failed', why: 'hv01 has not answered' };

it('goes on for as long as something new happens', async () => {
  expect(await wait(workOnNextHost)).toBe('found');
});

it('ends when nothing has happened for a while, and shows the last look and the last events', async () => {
  const error = await wait(() => looks === 1 && workOnNextHost()).catch(String);

  expect(error.split('\n')).toEqual([
    'Error: Gave up waiting until hv01 is back, because nothing new has happened for 0.01 s.',
    expect.stringMatching(/^Last look: AssertionError: expected 4 to be 5/),
    `  ${CAMPAIGN}~hv01: reboot: begins`,
  ]);
});

it('does not take a schedule that repeats the same campaign for progress', async () => {
  const repeat = () =>
    log(`reboot-hypervisors~20270104T150${looks}00Z-a${looks}`, { message: `Next try at 15:0${looks}.` });

  await expect(wait(repeat)).rejects.toThrow('nothing new has happened');
});

it('ends although a look never returns', async () => {
  const look = () => {
    now += 2 * QUIET_MS;
    return new Promise(() => {});
  };

  await expect(waitForProgress(look, { witnesses: [], quietMs: QUIET_MS })).rejects.toThrow(
    'has not returned',
  );
});

it('ends after one more look when a run fails, and says why it has failed', async () => {
  await expect(wait(() => looks === 1 && log(CAMPAIGN, failure))).rejects.toThrow(
    `because of a failure: ${CAMPAIGN}: run failed: hv01 has not answered`,
  );
  expect(looks).toBe(2);
});

it.for([
  ['the test expects it', failure, { mayFail: true }],
  ['only a step has failed', { step: 'prove hv01', message: 'failed' }, {}],
] as const)('goes on after a failure if %s', async ([, line, patience]) => {
  const work = () => {
    workOnNextHost();
    log(CAMPAIGN, line);
  };

  expect(await wait(work, patience)).toBe('found');
});

it('ignores a run that had failed before the wait', async () => {
  log(CAMPAIGN, failure);

  expect(await wait(workOnNextHost)).toBe('found');
});

it('passes on any error but a failed expectation at once, unless the test expects it', async () => {
  const refused = new TypeError('connection refused');
  const connect = () => {
    workOnNextHost();
    if (looks < 3) throw refused;
  };

  await expect(wait(connect)).rejects.toBe(refused);
  expect(looks).toBe(1);
  expect(await wait(connect, { isExpected: (error) => error === refused })).toBe('found');
});

it('tells a line once it is complete, and follows a file that starts anew', () => {
  const file = join(stateDir, 'hv1-console.log');
  writeFileSync(file, 'old\nhalf a');
  const ask = followFiles(stateDir, '-console.log', (text) => ({ text }))();

  expect(ask()).toEqual([]);
  appendFileSync(file, ' line\n');
  expect([ask(), ask()]).toEqual([[{ text: 'half a line' }], []]);
  writeFileSync(file, 'GRUB\n');
  expect(ask()).toEqual([{ text: 'GRUB' }]);
});
