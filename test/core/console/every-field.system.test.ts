/**
 * Every field of the console is used or refused. The forms come from the list of forms and from a visit to each page, and
 * their fields from their markup, so a new form or field fails here until it has an entry.
 */

import { DomUtils, parseDocument } from 'htmlparser2';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { allForms } from '../../../src/core/console/forms/all-forms.ts';
import { PAGES } from '../../../src/core/console/routes.ts';
import { handbackDir, handbackIn } from '../../../src/core/installation/handback.ts';
import { syncOrphans } from '../../../src/core/orphans/find-orphans.ts';
import { MAINTENANCES } from '../../../src/modules/hypervisors/tables/maintenances.ts';
import { ADDRESSES } from '../../../src/modules/openstack/owners/delivery-problems.ts';
import {
  LINK_EXPIRIES,
  LINKED_MAILS,
  OWNER_QUESTIONS,
  OWNER_REPLIES,
} from '../../../src/modules/openstack/owners/tables.ts';
import { PATCH_ESCALATED, PATCH_SERVERS } from '../../../src/modules/patching/tables.ts';
import { eventually } from '../../support/engine.ts';
import { maintenanceRow } from '../../support/maintenance-row.ts';
import { KIM } from '../engine/support/jobs.ts';
import { OPERATE } from '../http/support/server.ts';
import { ConsoleClient, type FetchedPage } from './support/client.ts';
import { type FormSite, inDays, KERNEL, openFormSite } from './support/form-site.ts';
import { ASKED_FINDING, BOUNCE, ownerReply } from './support/rows.ts';

type Values = Readonly<Record<string, string>>;
type Element = ReturnType<typeof DomUtils.getElementsByTagName>[number];

interface FormCase {
  /** Gives the form a subject, and returns the query string for it. */
  readonly subject?: () => Values | Promise<Values>;
  /** What is entered, and what the act must then have written. A reason and a typed confirmation need no entry. */
  readonly fields?: Readonly<Record<string, readonly [entered: string, written: string]>>;
  /** Changes to these entries that leave a field without effect, so that the form has to refuse them. */
  readonly refuses?: readonly Values[];
}

const ALICE = 'alice@alpha.example';
const DAY = inDays(20).slice(0, 10);
const UNTIL = [`${DAY} 11:47`, `${DAY}T11:47`] as const;

let site: FormSite;
beforeAll(async () => {
  site = await openFormSite();
});
beforeEach(() => site.useCloud());
afterEach(() => vi.unstubAllEnvs());
afterAll(() => site.close());

const runOf = (job: string, state: string) => async () => ({ run: await site.run(job, state) });

const switches = (...names: readonly string[]): FormCase['fields'] =>
  Object.fromEntries(names.map((name) => [name, ['true', `"${name}":true`]]));

/** A case that needs what another has left behind comes after it. */
const FORMS: readonly (readonly [form: string, FormCase])[] = [
  [
    'answer',
    {
      subject: async () => ({ run: await site.run('asks', 'waiting'), answer: 'yes' }),
      fields: { value: ['4711', '"value":4711'] },
    },
  ],
  ['answer', { subject: async () => ({ run: await site.run('asks', 'waiting'), answer: 'no' }) }],
  [
    'consent',
    {
      async subject() {
        const run = await site.run('asks', 'waiting');
        await site.put(OWNER_QUESTIONS, 'gpu', {
          run,
          hypervisor: 'hv01',
          name: 'gpu',
          why: 'a GPU',
          deadline: inDays(1),
        });
        return { run, server: 'gpu' };
      },
      fields: { answer: ['no', 'stop gpu: {"answer":"no"'] },
    },
  ],
  [
    'stop',
    {
      async subject() {
        const run = await site.run('reboot-hypervisors', 'running');
        await eventually(
          'both commands',
          async () => (await site.engine.runs.stepsUnderWay(run)).length === 2,
        );
        return { run };
      },
      fields: { when: ['now', 'act cancel'], commands: ['stop-all', 'migrate was stopped'] },
      refuses: [{ when: 'after' }],
    },
  ],
  ['kill', { subject: runOf('asks', 'waiting') }],
  ['dismiss', { subject: runOf('fails', 'failed') }],
  ['resume', { subject: runOf('fails', 'failed') }],
  [
    'decide',
    {
      subject: runOf('unsure', 'needs-decision'),
      fields: { happened: ['yes', 'state succeeded'], value: ['pong-4711', 'pong-4711'] },
      refuses: [{ happened: 'no' }, { happened: 'failed' }],
    },
  ],
  [
    'retry',
    { subject: runOf('check-web', 'failed'), fields: { held: ['true', '"onlyHosts":["web1","web2"]'] } },
  ],
  [
    'preview',
    {
      subject: () => ({ job: 'plans' }),
      fields: {
        'options.count': ['3', '"count":3'],
        'options.hosts': ['hv01, hv02', '"hosts":["hv01","hv02"]'],
        'options.zone': ['west', '"zone":"west"'],
        'options.quick': ['true', '"quick":true'],
        'options.limits': ['{ moves: 2 }', '"limits":{"moves":2}'],
      },
    },
  ],
  [
    'start',
    { subject: async () => ({ job: 'plans', preview: await site.run('plans', 'succeeded', false) }) },
  ],
  ['pause', { subject: () => ({ job: 'plans' }), fields: { until: UNTIL } }],
  ['unpause', { subject: () => ({ job: 'plans' }) }],
  ['freeze', { fields: { mode: ['halt', 'mode halt'] } }],
  ['thaw', {}],
  [
    'reset-breaker',
    {
      async subject() {
        await site.put(BREAKERS, 'reboots', { state: 'open', since: inDays(-1), why: 'two failed' });
        return { name: 'reboots' };
      },
    },
  ],
  [
    'dismiss-need',
    {
      async subject() {
        await site.put(PATCH_ESCALATED, 'latest', [{ id: 'id-of-web', name: 'web', since: inDays(-1) }]);
        return { key: 'escalated servers' };
      },
    },
  ],
  ['check-connections', {}],
  ['test-mail', {}],
  ['refresh', { subject: () => ({ job: 'reboot-hypervisors' }) }],
  ['end-session', { subject: () => ({ id: 'lee' }) }],
  ['go-back', { subject: () => ({ kernel: KERNEL }), fields: switches('outsideWindow') }],
  ['reboot', { subject: () => ({ hosts: 'hv01' }), fields: switches('outsideWindow') }],
  [
    'drain',
    {
      subject: () => ({ hypervisor: 'hv01' }),
      fields: {
        until: UNTIL,
        ...switches('stopServers', 'moveStopped', 'outsideWindow', 'takeOver', 'ignoreLimits'),
      },
      refuses: [{ until: 'soon' }, { reason: ' ' }],
    },
  ],
  ['claim', { subject: () => ({ hypervisor: 'hv01' }), fields: { until: UNTIL } }],
  ['unclaim', { subject: () => ({ hypervisor: 'hv01' }) }],
  [
    'request-reboot',
    {
      fields: {
        names: ['rack7', 'hv03'],
        aggregate: ['true', 'hv03'],
        firmware: ['true', '"firmware":true'],
      },
    },
  ],
  [
    'outage',
    {
      fields: {
        names: ['rack7, hv01', '"hypervisor":"rack7,hv01"'],
        from: [`${DAY} 05:13`, `"from":"${DAY}T05:13Z"`],
        until: UNTIL,
        stopServers: ['true', '"stopServers":true'],
        ignoreLimits: ['true', '"ignoreLimits":true'],
        outsideWindow: ['true', '"outsideWindow":true'],
      },
      refuses: [{ from: ' ' }],
    },
  ],
  [
    'retirement',
    {
      fields: {
        names: ['rack7, hv01', '"hypervisor":"rack7,hv01"'],
        by: [`${DAY} 05:13`, `"by":"${DAY}T05:13Z"`],
        stopServers: ['true', '"stopServers":true'],
        ignoreLimits: ['true', '"ignoreLimits":true'],
        outsideWindow: ['true', '"outsideWindow":true'],
      },
      refuses: [{ by: ' ' }],
    },
  ],
  [
    'maintenance-end',
    {
      async subject() {
        const row = maintenanceRow('hv02');
        await site.put(MAINTENANCES, row.run, row);
        return { hypervisor: 'hv02' };
      },
      fields: { at: [UNTIL[0], `"until":${Date.parse(`${UNTIL[1]}Z`)}`] },
      refuses: [{ at: '' }],
    },
  ],
  [
    'undrain',
    { subject: () => ({ hypervisor: 'hv02' }), fields: { acceptChanges: ['true', '"acceptChanges":true'] } },
  ],
  [
    'return-orphan',
    {
      async subject() {
        const recovery = { command: 'nightshift orphan return hv03', undo: { hypervisor: 'hv03', hold: {} } };
        await handbackIn(handbackDir(site.config.stateDir), 'lost~1').write(
          'hv03',
          ['enable hv03'],
          recovery,
        );
        await syncOrphans(site.engine, site.config.stateDir);
        return { hypervisor: 'hv03' };
      },
    },
  ],
  [
    'answer-for-owner',
    {
      async subject() {
        const servers = [{ id: 'id-of-web', name: 'web', deadline: inDays(3), findings: ['CVE-2026-1'] }];
        await site.put(LINKED_MAILS, 'mail', {
          to: ALICE,
          subject: 'Updates',
          at: inDays(-1),
          question: { topic: 'patch', servers },
        });
        await site.engine.control.setRow(
          { table: LINK_EXPIRIES, key: 'mail', value: Date.parse(inDays(9)) },
          KIM,
        );
        return { server: 'id-of-web', topic: 'patch' };
      },
      fields: {
        answer: ['more-time', '"answer":"more-time"'],
        time: [DAY, `"time":"${DAY}T23:59`],
        comment: ['ticket 4711', 'ticket 4711'],
      },
      refuses: [{ answer: 'fixed' }, { answer: 'not-mine' }],
    },
  ],
  [
    'exempt',
    {
      async subject() {
        const web = await site.engine.control.row(PATCH_SERVERS, 'id-of-web');
        await site.put(PATCH_SERVERS, 'id-of-web', { ...web, image: 'debian-12' });
        return {};
      },
      fields: {
        server: ['id-of-web', '"server":"id-of-web"'],
        project: ['alpha', '"project":"alpha"'],
        image: ['debian-12', '"image":"debian-12"'],
        cve: ['CVE-2026-1', '"cve":"CVE-2026-1"'],
        until: UNTIL,
      },
    },
  ],
  ['exempt', { subject: () => ({ server: 'id-of-nobodys', cve: 'CVE-2026-2' }), fields: { until: UNTIL } }],
  [
    'unexempt',
    {
      async subject() {
        const { exemptions } = (await site.ask('/api/v1/exemptions')).json as {
          exemptions: { key: string }[];
        };
        return { key: exemptions[0]!.key };
      },
    },
  ],
  ...['accept', 'decline'].map(
    (verdict) =>
      [
        'reply',
        {
          async subject() {
            await site.put('patch-cases', `id-of-${verdict}`, ASKED_FINDING);
            await site.put(OWNER_REPLIES, verdict, { ...ownerReply(verdict), comment: verdict });
            return { id: verdict, verdict };
          },
        },
      ] as const,
  ),
  [
    'clear-address',
    {
      async subject() {
        await site.put(ADDRESSES, 'gone@alpha.example', BOUNCE);
        return { address: 'gone@alpha.example' };
      },
    },
  ],
  [
    'confirm-release',
    { subject: () => ({ version: '2.6.0' }), fields: { sha256: ['b'.repeat(64), 'b'.repeat(64)] } },
  ],
  ['erase', { subject: () => ({ address: ALICE }) }],
  [
    'accept-redis',
    {
      async subject() {
        const redis = site.testBed.redis.connect();
        await redis.flushall().finally(() => redis.disconnect());
        await expect.poll(() => site.engine.doubt).toBeDefined();
        site.kim = await ConsoleClient.signedIn(site.url, OPERATE);
        return {};
      },
    },
  ],
];

/** For the forms that filter a page or a download, by their address: a value for each field that changes the answer. */
const FILTERS: Readonly<Record<string, Values>> = {
  '/search': { q: 'plans' },
  '/runs': {
    job: 'fails',
    state: 'cancelled',
    mode: 'dry',
    period: 'day',
    day: '2020-01-01',
    host: 'nowhere',
    by: 'nobody',
    option: 'no=such',
  },
  '/runs/:id': { filter: 'web2', find: 'check', q: 'no such line', errors: 'on' },
  '/activity': { who: 'all', q: 'no such entry' },
  '/manual': { q: 'kernel' },
  '/compliance/updates': { from: '2099-01-01', to: '2020-01-01' },
  '/compliance/findings': { state: 'exempt', q: 'nobodys' },
  '/compliance/owners': { q: 'bob' },
  '/compliance/report': { period: '2020-Q1', project: 'alpha' },
};

function formsOf({ html }: FetchedPage): Element[] {
  return DomUtils.getElementsByTagName('form', parseDocument(html));
}

/** What a person can fill in, with the value that the form sends if she does not. */
function defaultsOf(form: Element): Values {
  const controls = DomUtils.findAll(
    ({ name }) => ['input', 'select', 'textarea'].includes(name),
    form.children,
  );
  const defaults: Record<string, string> = {};
  for (const control of controls.filter(({ attribs }) => attribs.type !== 'hidden')) {
    const { name = '', type = '', value = '', checked } = control.attribs;
    const options = DomUtils.getElementsByTagName('option', control).map(({ attribs }) => attribs);
    if (['radio', 'checkbox'].includes(type) && checked === undefined) defaults[name] ??= '';
    else defaults[name] = (options.find((option) => 'selected' in option) ?? options[0])?.value ?? value;
  }
  return defaults;
}

/** Each field of a hash and each entry of a stream in Redis, as a line. */
async function readStored(): Promise<Set<string>> {
  const redis = site.testBed.redis.connect();
  try {
    const lines = (await redis.keys('*')).map(async (key) => {
      const type = await redis.type(key);
      if (type === 'hash')
        return Object.entries(await redis.hgetall(key)).map((pair) => `${key} ${pair.join(' ')}`);
      return type === 'stream'
        ? (await redis.xrange(key, '-', '+')).map((entry) => entry.flat().join(' '))
        : [];
    });
    return new Set((await Promise.all(lines)).flat());
  } finally {
    redis.disconnect();
  }
}

it('each filter changes its page and its downloads, or is refused', async () => {
  const run = await site.run('check-web', 'failed');
  const old = await site.run('fails', 'failed');
  const redis = site.testBed.redis.connect();
  const [key = ''] = await redis.keys(`*:run:${old}`);
  await redis.hset(key, 'createdAt', Date.parse(inDays(-3))).finally(() => redis.disconnect());
  const tested = new Set<string>();

  for (const route of Object.keys(PAGES)) {
    const path = route
      .replace('/runs/:id', `/runs/${run}`)
      .replace('/jobs/:name', '/jobs/plans')
      .replace('/hypervisors/:name', '/hypervisors/hv01');
    const page = await site.kim.open(path);
    if (page.status !== 200) continue;
    for (const form of formsOf(page).filter(({ attribs }) => attribs.method !== 'post')) {
      const address = form.attribs.action!.replace(/#.*/, '');
      const name = address === path ? route : address;
      const defaults = defaultsOf(form);
      const links = DomUtils.getElementsByTagName('a', parseDocument(page.html)).map(
        ({ attribs }) => attribs.href,
      );
      if (address === path && Object.hasOwn(FILTERS, route) && route !== '/runs/:id')
        expect(
          links.filter((href) => href?.startsWith(path) && /\.(csv|json)\b/.test(href)),
          `${path} has a download that ignores the fields`,
        ).toEqual([]);
      for (const target of [address, ...downloadsOf(page, form)])
        for (const [field, usual] of Object.entries(defaults)) {
          const value = FILTERS[name]?.[field];
          const what = `the field ${field} of ${name}, sent to ${target}`;
          expect(value, `${what} needs an entry in FILTERS`).toBeDefined();
          expect(value, what).not.toBe(usual);
          if (!tested.has(what))
            expect.soft(await isUsed(target, defaults, { [field]: value! }), what).toBe(true);
          tested.add(what).add(`${name} ${field}`);
        }
    }
  }

  const listed = Object.entries(FILTERS).flatMap(([name, values]) =>
    Object.keys(values).map((field) => `${name} ${field}`),
  );
  expect(listed.filter((entry) => !tested.has(entry))).toEqual([]);
});

/** The addresses to which further buttons send the fields of a form. */
function downloadsOf({ html }: FetchedPage, form: Element): string[] {
  const { id } = form.attribs;
  const elsewhere = DomUtils.getElementsByTagName('button', parseDocument(html)).filter(
    ({ attribs }) => id !== undefined && attribs.form === id,
  );
  return [...DomUtils.getElementsByTagName('button', form), ...elsewhere].flatMap(
    ({ attribs }) => attribs.formaction ?? [],
  );
}

/** Compares the answers without what only repeats the request, and only once two equal requests have equal answers. */
async function isUsed(path: string, defaults: Values, change: Values): Promise<boolean> {
  const read = async (values: Values): Promise<string> => {
    const { status, headers, html } = await site.kim.open(
      `${path}?${new URLSearchParams(values).toString()}`,
    );
    expect([200, 422], `${path}: ${html.slice(0, 200)}`).toContain(status);
    const content = html.replaceAll(/<form.*?<\/form>|<[^>]*>|\d\d:\d\d:\d\d\.\d{3}Z/gs, '');
    return `${status} ${headers.get('content-disposition')} ${content}`;
  };
  const { usual, changed } = await eventually(`${path} to stand still`, async () => {
    const answers = { usual: await read(defaults), changed: await read({ ...defaults, ...change }) };
    return answers.usual === (await read(defaults)) && answers;
  });
  return usual !== changed;
}

it('downloads the evidence of the typed period, and refuses one that runs backwards', async () => {
  const page = await site.kim.open('/compliance/updates');

  const { headers } = await page.press('Download as CSV', { from: '2020-01-01', to: '2020-03-31' });

  expect(headers.get('content-disposition')).toContain('2020-01-01-to-2020-03-31.csv');
  for (const button of ['Show', 'Download as CSV', 'JSON'])
    for (const to of ['2020-01-01', ''])
      expect(await page.press(button, { from: '2099-01-01', to }), `${button} ${to}`).toMatchObject({
        status: 422,
        html: expect.stringContaining('name="from" value="2099-01-01"'),
      });
});

it('has a case for each form that makes a change', async () => {
  expect(new Set(FORMS.map(([name]) => name))).toEqual(new Set(Object.keys(await allForms())));
});

it.for(FORMS)(
  'the form %s uses each of its fields, or refuses it',
  async ([name, { subject, fields, refuses = [] }]) => {
    const query = new URLSearchParams(await subject?.()).toString();
    const page = await site.kim.open(`/do/${name}?${query}`);
    const form = formsOf(page).findLast(({ attribs }) => attribs.action?.startsWith(`/do/${name}`));
    expect(form, page.text).toBeDefined();
    const { typed, ...defaults } = defaultsOf(form!);
    const reason = `reason ${crypto.randomUUID()}`;
    const reasons = ['why', 'reason']
      .filter((field) => field in defaults)
      .map((field) => [field, [reason, reason]] as const);
    const entries = Object.entries({ ...Object.fromEntries(reasons), ...fields });
    expect(entries.map(([field]) => field).toSorted(), 'each field needs an entry').toEqual(
      Object.keys(defaults).toSorted(),
    );
    if (entries.length === 0 && typed === undefined) return;
    for (const [field, [value]] of entries) expect(value, field).not.toBe(defaults[field]);
    const values = {
      ...Object.fromEntries(entries.map(([field, [value]]) => [field, value])),
      ...(typed !== undefined && { typed: /Type (\S+) to confirm/.exec(page.text)![1]! }),
    };
    const button = DomUtils.textContent(DomUtils.getElementsByTagName('button', form!).at(-1)!);
    const position = await site.engine.audit.position();
    for (const change of [...refuses, ...(typed === undefined ? [] : [{ typed: 'something else' }])])
      expect((await page.press(button, { ...values, ...change })).status, JSON.stringify(change)).toBe(422);
    expect(await site.engine.audit.position()).toBe(position);
    const before = await readStored();

    const answer = await page.press(button, values);

    expect(answer.status, answer.text).toBe(200);
    const readWritten = async () => [...(await readStored()).difference(before)].join('\n');
    for (const [field, [, written]] of entries)
      await expect.poll(readWritten, { message: field, timeout: 5000 }).toContain(written);
  },
);
