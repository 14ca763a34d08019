/** The console's pages and forms over HTTP: working links, escaped names, starting jobs and answering. */
// @module-tag slow

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { PermanentError } from '../../../src/common/errors.ts';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { allForms } from '../../../src/core/console/forms/all-forms.ts';
import { hourAndMinute } from '../../../src/core/console/parts/times.ts';
import { PAGES } from '../../../src/core/console/routes.ts';
import type { Job, Json } from '../../../src/core/engine/job.ts';
import { PAUSED_SCHEDULES } from '../../../src/core/engine/schedule-pauses.ts';
import { openServer } from '../../../src/core/http/server.ts';
import { LAST_SEEN } from '../../../src/modules/hypervisors/tables/last-seen.ts';
import { MAINTENANCES } from '../../../src/modules/hypervisors/tables/maintenances.ts';
import { REBOOTS } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { STOP_REQUESTS } from '../../../src/modules/hypervisors/tables/stop-requests.ts';
import { ADDRESSES } from '../../../src/modules/openstack/owners/delivery-problems.ts';
import { OWNER_QUESTIONS, OWNER_REPLIES } from '../../../src/modules/openstack/owners/tables.ts';
import { releaseRows } from '../../modules/ai-factory/support/release-rows.ts';
import { ALICES_ROWS } from '../../modules/patching/support/patch-rows.ts';
import { eventually } from '../../support/engine.ts';
import { maintenanceRow } from '../../support/maintenance-row.ts';
import { CLI, jobOf, KIM } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, READ, type TestServer } from '../http/support/server.ts';
import { ConsoleClient, type FetchedPage } from './support/client.ts';
import { ASKED_FINDING, BOUNCE, ownerReply } from './support/rows.ts';

const HOSTILE = `<img src="x">'&\u202e`;
const AT = '2026-11-24T23:05:00.000Z';
const ASK = { question: 'May db-1 stop?', withinMs: 3_600_000, otherwise: 'no' } as const;

/** Dry runs of `plans` do not end before this resolves. */
let planning = Promise.resolve();
let servers = 10;

const jobs: Record<string, Job> = {
  campaign: jobOf(async (ctx) => {
    await ctx.step(`look at ${HOSTILE}`, { effect: 'read' }, async ({ log }) => log.warn(`saw ${HOSTILE}`));
    ctx.report({
      headline: `=3 needed it ${HOSTILE}`,
      sheet: { columns: ['name', 'since'], rows: [[HOSTILE, { at: AT }]] },
      lines: [HOSTILE],
    });
    ctx.note({ subject: `hypervisor ${HOSTILE}`, verdict: HOSTILE, why: HOSTILE });
    ctx.note({ subject: `host ${HOSTILE}`, verdict: 'done', why: HOSTILE });
    await ctx.start('hv07', 'reboot-hypervisors', {});
    await ctx.start('hv08', 'fails', {});
  }),
  'reboot-hypervisors': jobOf(async (ctx) => {
    await ctx.lease('hypervisor hv07', 'reboots it');
    await ctx.approval('stop db-1', { ...ASK, about: [HOSTILE] });
  }),
  asks: jobOf((ctx) =>
    ctx.approval('count', { ...ASK, value: { type: 'integer', max: 5 }, secondPerson: true }),
  ),
  fails: jobOf((ctx) =>
    ctx.step(
      'ask Nova',
      { effect: 'read' },
      async ({ resumed }) => resumed || Promise.reject(new PermanentError('Nova is down')),
    ),
  ),
  unsure: jobOf((ctx) =>
    ctx.step('ping', { effect: 'once', timeoutMs: 1 }, () => new Promise<number>(() => {})),
  ),
  plans: {
    title: 'Plan the night',
    summary: 'Plans',
    options: z.strictObject({
      limit: z.int().default(5),
      hosts: z.array(z.string()).default([]),
      zones: z.array(z.enum(['east', 'west'])).optional(),
    }),
    run: (ctx) => planning.then(() => ctx.report({ headline: `${servers} servers move` })),
  },
};

let server: TestServer;
let kim: ConsoleClient;
let campaign: string;

const put = (table: string, key: string, value: Json) =>
  server.engine.control.setRow({ table, key, value }, KIM);
const reaches = (id: string, ...states: string[]) =>
  eventually(`${id} to be ${states.join(' or ')}`, async () =>
    states.includes((await server.engine.runs.state(id)) ?? ''),
  );
const confirm = async (path: string, link: string, button: string, fields = {}) =>
  (await (await kim.open(path)).follow(link)).press(button, fields);

async function run(job: string, state: string, by = 'lee'): Promise<string> {
  const id = await server.engine.create({ ...CLI, job, trigger: { kind: 'cli', by } });
  await reaches(id, state);
  return id;
}

beforeAll(async () => {
  const cron = '0 0 29 2 *';
  server = await openTestServer({
    jobs,
    settings: `dryRun: false\ntimezone: Europe/Berlin\noperators: { mail: [ops@example.org] }\njobs: { plans: { armed: true, schedule: "${cron}" } }`,
    engine: {
      schedules: [
        { job: 'plans', cron, zone: 'UTC', overlap: 'skip', catchUp: 'none', options: {}, acting: false },
      ],
    },
    limits: { pollMs: 10 },
  });
  await server.engine.start();
  for (const [table, rows] of Object.entries({ ...ALICES_ROWS, ...(await releaseRows()) }))
    for (const [key, value] of Object.entries(rows)) await put(table, key, value as Json);
  for (const name of ['hv07', HOSTILE])
    await put(LAST_SEEN.name, name, { at: AT, up: true, aggregates: [], servers: 3 });
  campaign = await run('campaign', 'succeeded');
  await Promise.all([reaches(`${campaign}~hv07`, 'waiting'), reaches(`${campaign}~hv08`, 'failed')]);
  kim = await ConsoleClient.signedIn(server.url, OPERATE);
});
afterAll(() => server.close());

describe('the pages', () => {
  it('renders pages without broken links, and escapes names that come from other systems', async () => {
    const paths = new Set(['/', '/needs', '/search?q=a']);
    for (const path of paths) {
      const { status, html, headers } = await kim.open(path);
      expect(status, path).toBe(200);
      if (headers.has('content-disposition')) continue;
      expect(html, path).not.toMatch(/<img src="x|\u202e|undefined|(?<![\w-])NaN(?![\w-])|\[object/);
      expect(headers.get('content-security-policy')).toMatch(
        /^default-src 'none'; script-src 'self'; style-src 'self';/,
      );
      // The pages of the manual have their own test.
      for (const [, href = ''] of html.matchAll(/<a [^>]*href="(\/(?!manual\/)[^"]*)"/g))
        paths.add(
          href
            .replaceAll('&#38;', '&')
            .replaceAll('&#39;', "'")
            .replace(/.back=.*|#.*/, ''),
        );
    }
    expect(paths.size).toBeGreaterThan(50);
  });

  it('opens a hypervisor from the search at once, unless it also has runs as a host', async () => {
    const { html } = await kim.open(`/search?q=${encodeURIComponent(HOSTILE)}`);

    expect(html).toMatch(/href="\/hypervisors\/%3Cimg.*href="\/why\?subject=host\+%3Cimg/s);
    expect((await kim.open('/search?q=hv07')).path).toBe('/hypervisors/hv07');
  });

  it.each(['', '-1', 'constructor'])(
    'renders every page without an error when every parameter is "%s"',
    async (value) => {
      const names =
        'from cursor state job period sort q subject owner preview run key id name address version hypervisor server';
      const query = names
        .split(' ')
        .map((name) => `${name}=${value}`)
        .join('&');
      for (const path of [
        ...Object.keys(PAGES),
        ...Object.keys(await allForms()).map((name) => `/do/${name}`),
      ])
        expect([200, 404, 422], path).toContain((await kim.open(`${path}?${query}`)).status);
    },
  );

  it.each([
    ['/hypervisor', 'Did you mean /hypervisors?'],
    ['/hypervisors/hv7', 'Did you mean hv07?'],
    ['/jobs/plan', 'plans'],
    ['/runs/..%2Fetc', 'There is no run'],
  ])('shows a page which says that %s does not exist', async (path, hint) => {
    expect(await kim.open(path)).toMatchObject({ status: 404, text: expect.stringContaining(hint) });
  });

  it('the web console shows a read-only user what needs attention and who can act on it, but no action buttons', async () => {
    const { text, html } = await (await ConsoleClient.signedIn(server.url, READ)).open('/');
    expect(text).toMatch(
      /2 items need attention.*May db-1 stop\?.*If nobody acts by .*The answer will be "no".*Only kim can make changes.*Nova is down/,
    );
    expect(html).not.toContain('/do/');
  });

  it.each([
    ['/runs', true],
    ['/jobs/campaign', true],
    ['/hypervisors/hv07', true],
    ['/jobs/plans', false],
  ])("decides whether the page %s shows a run's unanswered question: %s", async (path, isShown) => {
    expect((await kim.open(path)).text.includes('If nobody acts by')).toBe(isShown);
  });

  it('groups child runs under their parent with failures first, and filters the list of runs', async () => {
    expect((await kim.open('/runs')).text).toMatch(
      /2 child runs, 1 failed hv08 Failed.*hv07 Needs attention/,
    );
    expect((await kim.open('/runs?state=failed&period=day')).text).toContain('Fails: hv08');
    expect((await kim.open('/runs?mode=dry')).text).toContain('No runs match the filter');
    expect((await kim.open('/runs.csv')).html).toContain(`"'=3 needed it`);
  });

  it('counts the open vulnerability findings per project, and redirects old bookmarks to the list of findings', async () => {
    const overview = await kim.open('/compliance');

    expect((await overview.follow('alpha')).text).toContain('Findings in project');
    expect((await kim.open('/compliance?state=overdue')).path).toBe('/compliance/findings?state=overdue');
  });

  it('searches and downloads the log of a run, including the logs of its child runs', async () => {
    const [, log = ''] = (await kim.open(`/runs/${campaign}?q=nova`)).text.split('Only warnings and errors');
    expect(log).toMatch(/hv08 .*Nova is down/);
    expect(log).not.toContain('saw');
    expect((await kim.open(`/runs/${campaign}/log`)).html).toMatch(/saw .*Nova is down/s);
  });
});

describe('starting a job', () => {
  const realRuns = async () => (await server.engine.runs.list({ job: 'plans', acting: true })).length;
  const previewOf = ({ path }: FetchedPage): string => new URL(path, server.url).searchParams.get('preview')!;
  async function preview(fields = {}, job = 'plans'): Promise<FetchedPage> {
    const page = await (await kim.open(`/jobs/${job}`)).press('Preview', fields);
    await reaches(previewOf(page), 'succeeded', 'failed');
    return kim.open(page.path);
  }

  it('names the values that a list allows', async () => {
    expect((await kim.open('/jobs/plans')).text).toContain('Choose from east, west.');
  });

  it('shows the error for an invalid job option next to its form field, and keeps what was typed', async () => {
    const { status, html } = await (await kim.open('/jobs/plans')).press('Preview', {
      'options.limit': 'many',
      'options.hosts': '[a]',
    });
    expect(status).toBe(422);
    expect(html).toMatch(/aria-invalid="true" type="text" value="many".*value="\[a\]"/s);
  });

  it('the web console starts only one run from a preview, no matter how often the start button is pressed', async () => {
    const before = await realRuns();
    const page = await preview({ 'options.hosts': '[9.10, b]' });
    const forms = [await page.press('Start…'), await page.press('Start…')];
    const results = await Promise.all(
      [...forms, ...forms].map((form) => form.press('Plan the night', { why: 'ticket 7' })),
    );
    expect(new Set(results.map(({ path }) => path)).size).toBe(1);
    expect(results[0]?.text).toMatch(/hosts=9.10,b.*kim started a run.*ticket 7/);
    expect(await realRuns()).toBe(before + 1);
  });

  it('previews again instead of starting, if a field was edited after the preview', {
    tags: 'quick',
  }, async () => {
    const page = await preview({ 'options.hosts': 'invoices' });

    const edited = await page.press('Start…', { 'options.hosts': 'invoices_tmp, logs' });

    expect(edited.text).toContain('Nothing was started, because the options have changed');
    await reaches(previewOf(edited), 'succeeded');
    const form = await (await kim.open(edited.path)).press('Start…');
    expect(form.text).toContain('Options: hosts=invoices_tmp,logs');
    await form.press('Plan the night');
    expect((await server.engine.runs.list({ job: 'plans', acting: true }))[0]?.options).toEqual({
      hosts: ['invoices_tmp', 'logs'],
    });
  });

  it('starts a preview whose list was typed again with spaces after its commas', async () => {
    const page = await preview({ 'options.hosts': 'invoices, logs' });

    const form = await page.press('Start…', { 'options.hosts': 'invoices, logs' });

    expect(form.text).toContain('Nightshift repeats the dry run first');
    expect(form.text).toContain('Options: hosts=invoices,logs');
  });

  it('the web console does not start a job if a new dry run differs from the preview', async () => {
    const before = await realRuns();
    const form = await (await preview()).press('Start…');
    servers = 11;
    expect((await form.press('Plan the night')).text).toMatch(
      /Nothing was started.*New: 11 servers.*No longer: 10 servers/,
    );
    expect(await realRuns()).toBe(before);
  });

  it("a user must type the job's name to start the job with a limit above the configured one", async () => {
    const refused = await (await (await preview({ 'options.limit': '6' })).press('Start…')).press(
      'Plan the night',
      { typed: 'yes' },
    );
    expect(refused.text).toMatch(/limit of 6 is above the configured limit of 5.*Please type plans exactly/);
    expect((await refused.press('Plan the night', { typed: 'plans' })).text).toContain('The run has started');
  });

  it('refuses to start a job if its preview is older than 15 minutes or the job is not allowed to make changes', async () => {
    const form = await (await preview()).press('Start…');
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 16 * 60_000 });
    const late = await form.press('Plan the night').finally(() => vi.useRealTimers());
    expect(late.text).toContain('more than 15 minutes old. Preview the job again. Nothing was changed');
    expect((await preview({}, 'fails')).text).toContain('jobs.fails.armed');
  });

  describe('if repeating the dry run takes too long for one request', () => {
    /** Confirms a preview, and lets the repeated dry run end only after `meanwhile`. */
    async function confirmSlowly(meanwhile: (client: ConsoleClient, waiting: FetchedPage) => unknown) {
      const impatient = await openServer({
        ...server,
        log: { info() {}, warn() {}, error() {} },
        limits: { recheckMs: 0, pollMs: 10 },
      });
      onTestFinished(() => impatient.close());
      const client = await ConsoleClient.signedIn(impatient.url, OPERATE);
      const [page, slow, before] = [await preview(), Promise.withResolvers<void>(), await realRuns()];
      planning = slow.promise;
      onTestFinished(() => slow.resolve());
      const waiting = await (await (await client.open(page.path)).press('Start…')).press('Plan the night');
      expect(waiting.text).toContain('the run starts by itself');
      await meanwhile(client, waiting);
      slow.resolve();
      return {
        countStarted: async () => (await realRuns()) - before,
        async readOutcome(this: void): Promise<string> {
          await reaches(new URL(waiting.path, server.url).searchParams.get('recheck')!, 'succeeded');
          return (await (await ConsoleClient.signedIn(impatient.url, OPERATE)).open(waiting.path)).text;
        },
      };
    }

    it('starts the job by itself, without another request', async () => {
      const { countStarted, readOutcome } = await confirmSlowly(() => {});

      await eventually('the start', async () => (await countStarted()) === 1);

      expect(await readOutcome()).toContain('The run has started');
    });

    it('starts nothing if the result differs', async () => {
      const { countStarted, readOutcome } = await confirmSlowly(() => (servers += 1));

      expect(await readOutcome()).toContain('the plan has changed since the preview');
      expect(await countStarted()).toBe(0);
    });

    it('starts nothing after she has signed out', { tags: 'quick' }, async () => {
      const { countStarted, readOutcome } = await confirmSlowly((_, waiting) => waiting.press('Sign out'));

      expect(await readOutcome()).toContain('the session of kim has ended');
      expect(await countStarted()).toBe(0);
    });

    it('starts nothing if the maintenance window has closed meanwhile', { tags: 'quick' }, async () => {
      const { jobs, windows } = server.config;
      const { plans } = jobs;
      onTestFinished(() => void Object.assign(jobs, { plans }));
      const { countStarted, readOutcome } = await confirmSlowly(() => {
        const [open, startBy, backBy] = [2, 3, 4].map((hours) =>
          hourAndMinute(Date.now() + hours * 3_600_000, server.config.timezone),
        );
        Object.assign(windows, { later: { open, startBy, backBy, days: WEEKDAYS, except: [] } });
        Object.assign(jobs, { plans: { ...plans, window: 'later' } });
      });

      expect(await readOutcome()).toMatch(/Nothing was started. The maintenance window "later" is closed/);
      expect(await countStarted()).toBe(0);
    });
  });
});

describe('the forms', () => {
  it('shows what has changed since a form was opened, and never downgrades a halt to a freeze', async () => {
    const freeze = await kim.open('/do/freeze');
    await server.engine.control.setMode('freeze', KIM);
    const thaw = await kim.open('/do/thaw');
    await server.engine.control.setMode('halt', { by: 'lee', why: 'Ceph is down' });
    const again = await thaw.press('Thaw');
    expect(again.text).toContain('New: Halted by lee: Ceph is down');
    expect((await freeze.press('Freeze all work')).text).toContain('All jobs are halted');
    await confirm('/', 'Thaw…', 'Thaw');
    // The same submission once more, as after the browser's back button.
    await freeze.press('Freeze all work');
    expect((await server.engine.control.mode()).mode).toBe('');
  });

  it('offers no Yes to the person who has started a run that needs a second person', async () => {
    const { text } = await kim.open(`/runs/${await run('asks', 'waiting', 'kim')}`);

    expect(text).toMatch(/Somebody other than kim has to answer yes.*No…/);
    expect(text).not.toContain('Yes…');
  });

  it("shows a colleague's pause before it ends it", async () => {
    const pause = { job: 'plans', by: 'lee', why: 'ticket 9', since: AT };
    await server.engine.control.setRow({ table: PAUSED_SCHEDULES, key: 'plans', value: pause }, KIM);

    const form = await (await kim.open('/jobs/plans')).follow('Unpause the schedule…');

    expect(form.text).toContain('lee has paused it');
    expect((await form.press('Unpause the schedule')).text).toContain('The schedule is no longer paused');
  });

  it('if a user answers a question too late, the web console says whose answer was recorded', async () => {
    const id = await run('asks', 'waiting');
    const form = await (await kim.open(`/runs/${id}`)).follow('Yes…');
    await server.engine.control.approve(id, { key: 'count', answer: 'no', by: 'lee', why: 'too late' });
    expect((await form.press('Answer yes', { value: '1' })).text).toContain(
      'lee has already answered no: "too late"',
    );
  });

  it('validates the value of an answer, and requires a second person to approve', async () => {
    const own = await run('asks', 'waiting', 'kim');
    expect((await kim.open(`/do/answer?run=${own}&answer=yes`)).text).toContain(
      'somebody else has to answer',
    );
    const id = await run('asks', 'waiting');
    const refused = await confirm(`/runs/${id}`, 'Yes…', 'Answer yes', { value: '6' });
    expect(refused.status).toBe(409);
    await refused.press('Answer yes', { value: '5' });
    expect(await server.engine.control.answerTo(id, 'count')).toMatchObject({ by: 'kim', value: 5 });
  });

  it.each([
    ['fails', 'failed', 'Resume…', 'Resume this run', {}, 'succeeded'],
    [
      'unsure',
      'needs-decision',
      'Decide…',
      'Record the decision',
      { happened: 'yes', value: '3' },
      'succeeded',
    ],
    ['asks', 'waiting', 'Cancel…', 'Cancel this run', {}, 'cancelled'],
    ['asks', 'waiting', 'Kill…', 'Kill this run', { typed: 'asks' }, 'cancelled'],
    ['reboot-hypervisors', 'waiting', 'Cancel…', 'Cancel this run', { when: 'now' }, 'cancelled'],
  ])(
    'when a run of %s is %s, the web console can control it with the button %s',
    async (job, before, link, button, fields, after) => {
      const id = await run(job, before);
      await confirm(`/runs/${id}`, link, button, fields);
      await reaches(id, after);
    },
  );

  it("the web console can stop a reboot campaign after the current hypervisor, and record a server owner's answer", async () => {
    // A run of its own, because a stop also answers the question that later tests need.
    const stopped = await run('reboot-hypervisors', 'waiting');
    expect((await confirm(`/runs/${stopped}`, 'Cancel…', 'Cancel this run')).text).toContain(
      'will stop after the current',
    );
    expect(await server.engine.control.row(STOP_REQUESTS, stopped)).toMatchObject({ by: 'kim' });
    const id = `${campaign}~hv07`;
    await put(OWNER_QUESTIONS.name, 'gpu', {
      run: id,
      hypervisor: 'hv07',
      name: 'gpu',
      why: 'it has a GPU',
      deadline: AT,
    });
    expect(
      (await confirm('/hypervisors/hv07', 'Record an answer for gpu…', 'Record the answer', { answer: 'no' }))
        .text,
    ).toContain('kim recorded the answer "no"');
  });

  it.each([
    ['/hypervisors/hv07', 'Claim…', 'Claim hv07', /Claimedby kim until/],
    ['/jobs/plans', 'Pause the schedule…', 'Pause the schedule', /Pausedby kim/],
  ])('on the page %s, a user can undo the action "%s" with one click', async (path, link, button, shown) => {
    const done = await confirm(path, link, button);
    expect(done.text).toMatch(shown);
    expect((await done.press('Undo')).text).not.toMatch(shown);
  });

  it('a claim takes the card off the page of a failed hypervisor, which shows who has it', async () => {
    await put(LAST_SEEN.name, 'hv09', { at: AT, up: true, aggregates: [], servers: 0 });
    await put(REBOOTS.name, 'hv09', {
      at: AT,
      verdict: 'failed',
      why: 'it did not come back',
      kernel: '6.1.0-28',
      run: 'old~1',
    });
    const { text } = await confirm('/hypervisors/hv09', 'Claim…', 'Claim hv09', { reason: 'on my way' });
    expect(text).toMatch(/It did not come back\..*Claimedby kim until .*: "on my way"/s);
    expect(text).not.toContain('If nobody acts');
  });

  it('checks the subject of an exemption as the command does, and names its server', async () => {
    const add = (fields: object) => confirm('/compliance/exemptions', 'Add…', 'Add the exemption', fields);

    expect((await add({ server: 'wep' })).text).toContain(
      'No server with findings has the name wep. Did you mean web?',
    );
    expect((await add({ project: 'gamma' })).text).toContain('gamma is neither the ID of a project');
    expect((await add({ server: 'web', cve: 'CVE-2026-11' })).text).toContain(
      'CVE-2026-11 is not an open finding',
    );
    expect((await kim.open('/compliance/exemptions')).text).toContain('server web cve CVE-2026-11');
    await confirm('/compliance/exemptions', 'End…', 'End the exemption');
  });

  it('counts the servers in the headline as the table below it does, also after an exemption', async () => {
    await put('patch-totals', 'latest', { recordedSince: AT, servers: { vulnerable: 2 }, groups: [] });
    expect((await kim.open('/compliance/findings')).text).toContain('2 servers need patching');

    await confirm('/why?subject=server+id-of-web', 'Exempt…', 'Add the exemption');

    expect((await kim.open('/compliance/findings')).text).toContain('1 server needs patching');
    await confirm('/compliance/exemptions', 'End…', 'End the exemption');
  });

  it('the audit log records changes to circuit breakers, exemptions, replies, addresses, releases and personal data', async () => {
    await put(BREAKERS.name, 'reboots', { state: 'open', since: AT, why: 'two failed' });
    const run = `${campaign}~hv07`;
    await put(
      MAINTENANCES.name,
      run,
      maintenanceRow('hv07', { stage: 'late', problem: 'a unit failed' }, { run }),
    );
    expect((await kim.open('/needs')).text.match(/a unit failed/gi)).toHaveLength(1);
    await put(ADDRESSES, 'gone@alpha.example', BOUNCE);
    for (const id of ['a', 'b', 'c']) await put('patch-cases', `id-of-${id}`, ASKED_FINDING);
    // The first two are one answer about two servers.
    const reply = ownerReply('a');
    await put(OWNER_REPLIES.name, 'a', reply);
    await put(OWNER_REPLIES.name, 'b', { ...reply, id: 'b', server: ownerReply('b').server });
    await put(OWNER_REPLIES.name, 'c', { ...ownerReply('c'), comment: 'Another answer.' });
    expect((await kim.open('/compliance/replies')).text).toContain('web-a and web-b');
    for (const [path, link, button, fields] of [
      ['/settings', 'Reset…', 'Reset the breaker'],
      ['/needs', 'Undrain…', 'Undrain'],
      ['/compliance/findings', 'Exempt…', 'Add the exemption'],
      ['/compliance/exemptions', 'End…', 'End the exemption'],
      ['/compliance/exemptions', 'Add…', 'Add the exemption', { project: 'alpha' }],
      ['/compliance/replies', 'Accept…', 'Accept the reply'],
      ['/compliance/replies', 'Decline…', 'Decline the reply'],
      ['/compliance/addresses', 'Resume mail…', 'Resume mail'],
      ['/releases', 'Confirm checksum…', 'Confirm the checksum', { sha256: 'A'.repeat(64) }],
      [
        '/why?subject=owner+alice@alpha.example',
        'Erase…',
        'Erase personal data',
        { typed: 'alice@alpha.example' },
      ],
    ] as const) {
      expect((await confirm(path, link, button, { why: link, reason: link, ...fields })).status, link).toBe(
        200,
      );
      expect((await kim.open('/activity.csv')).html.split('\n')[1]).toMatch(
        new RegExp(`,kim,console,.*${link}`),
      );
    }
  });

  it('the web console sends a test mail, and remembers the chosen colour theme', async () => {
    const page = await confirm('/settings', 'Send a test mail…', 'Send the mail');
    expect(page.text).toContain('was written to the mail folder');
    expect((await page.press('Dark', { theme: 'dark' })).html).toContain('data-theme="dark"');
  });

  it('after Redis has lost its data, an operator can sign in and accept the loss', async () => {
    const redis = server.testBed.redis.connect();
    await redis.flushall().finally(() => redis.disconnect());
    await expect.poll(() => server.engine.doubt).toMatch(/flushed|empty/);
    kim = await ConsoleClient.signedIn(server.url, OPERATE);
    await confirm('/', 'Accept this Redis…', 'Accept this Redis', { typed: 'accept' });
    expect(server.engine.doubt).toBeUndefined();
  });
});
