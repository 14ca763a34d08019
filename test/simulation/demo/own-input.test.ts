/** The cloud that the demo makes of a visitor's file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { codeOfError } from '../../../src/core/cli/report-failure.ts';
import { readSiteJobs } from '../../../src/simulation/demo/extra-jobs.ts';
import { readOwnCloud } from '../../../src/simulation/demo/own-input.ts';

async function read(flag: 'feed' | 'fleet', text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ns-own-input-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'mine'), text);
  return (await readOwnCloud({ [flag]: join(folder, 'mine'), seed: 1 }, Date.now()))!;
}

it.each([
  [
    'an address beside a name',
    'host;Owner;E-Mail;cve\na;Ann;Ann <Ann@x.example>;CVE-2026-1234\n',
    'ann@x.example',
  ],
  ['a name', 'host,owner,cve\na,Web team,CVE-2026-1234\n', 'web-team@owners.invalid'],
  ['a project', 'host,project,cve\na,lims,CVE-2026-1234\n', 'lims@owners.invalid'],
  ['nobody', 'host,cve\na,CVE-2026-1234\na,CVE-2026-1235\n', 'owner-1@owners.invalid'],
  ['an address in NDJSON', '{"host":"a","owner":"ann@x.example","findings":[]}\n', 'ann@x.example'],
])('a host whose list names %s gets one server with an owner', async (_, text, email) => {
  const { servers, users } = (await read('feed', text)).state;

  const owners = Object.values(servers).map(({ userId }) => users.find(({ id }) => id === userId)?.email);
  expect(owners).toEqual([email]);
});

it('a server has the ids and the address of its host, and is older than its report', async () => {
  const { state } = await read('feed', 'serverId,projectId,ip,lastReport\ns1,p1,192.0.2.7,2020-01-01\n');

  expect(state.servers['s1']).toMatchObject({ projectId: 'p1', addresses: ['192.0.2.7'] });
  expect(state.servers['s1']!.createdAt).toBeLessThan(Date.UTC(2019, 11));
});

it('a server of a fleet keeps its name, and gets an id that fits into a URL', async () => {
  const size = { vcpus: 1, ramMb: 1, diskGb: 1 };
  const servers = [{ id: 'café 1/2', hypervisor: 'a', status: 'ERROR', ...size }];
  const fleet = { format: 'fleet/1', name: 'lab', hypervisors: [{ name: 'a', ...size }], servers };

  const [server] = Object.values((await read('fleet', JSON.stringify(fleet))).state.servers);

  expect(server).toMatchObject({ name: 'café 1/2', id: encodeURIComponent(server!.id), vmState: 'error' });
});

it('the running hypervisors of a fleet have network agents', async () => {
  const size = { vcpus: 1, ramMb: 1, diskGb: 1 };
  const hypervisors = [
    { name: 'a', ...size },
    { name: 'b', up: false, ...size },
  ];

  const { state } = await read(
    'fleet',
    JSON.stringify({ format: 'fleet/1', name: 'lab', hypervisors, servers: [] }),
  );

  expect(Object.values(state.hypervisors).map(({ networkAgents = [] }) => networkAgents.length > 0)).toEqual([
    true,
    false,
  ]);
});

it.each([
  ['an invalid job', 'mine.yaml', 'summary: x\nsteps: [wiat: 1s]', '.', /mine\.yaml\n +line 2/],
  ['the name of a built-in job', 'audit-cloud.yaml', 'summary: x\nsteps: [wait: 1s]', '.', /same name/],
  ['a missing folder', 'notes.txt', '', 'missing', /missing does not exist/],
])('--jobs refuses %s as invalid input', async (_, file, text, given, message) => {
  const folder = mkdtempSync(join(tmpdir(), 'ns-own-input-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, file), text);

  const error: unknown = await readSiteJobs(join(folder, given)).catch((thrown: unknown) => thrown);

  expect([codeOfError(error), String(error)]).toEqual([2, expect.stringMatching(message)]);
});

it('a row that cannot be read is named, and the others are used', async () => {
  const { introduction } = await read('feed', 'host,cve\na,CVE-2026-1234\n,CVE-2026-1235\n');

  expect(introduction.join('\n')).toMatch(/1 simulated server .*Warning: .*row 3/s);
});

it.each([
  ['feed', 'host,cve\n,CVE-2026-1234\n', /mine: .*row 2: does not identify a host/],
  ['feed', 'host,cve\n', /lists no hosts/],
  ['fleet', '{"format":"fleet/1"\n"name":"a"}', /line 2/],
  ['fleet', '{"format":"fleet/1","name":"a","hypervisors":[],"servers":[]}', /has no hypervisors/],
] as const)('--%s refuses %j as invalid input', async (flag, text, message) => {
  const error: unknown = await read(flag, text).catch((thrown: unknown) => thrown);

  expect([codeOfError(error), String(error)]).toEqual([2, expect.stringMatching(message)]);
});

it.each([
  ['a,ann-at-x,lims,CVE-2026-1234,high', [/no valid mail address.*"a"/]],
  ['a,ann@x.example,lims,CVE-24,hihg', [/not recognized.*"hihg"/, /no valid CVE.*"CVE-24"/]],
  [
    'a,ann@x.example,lims,CVE-2026-1234,high\nb,ann@x.example,lims,CVE-2026-1234,low',
    [/no mail: "CVE-2026-1234" on "b"\.$/],
  ],
  ['a,ann@x.example', [/without a finding: "a"/]],
  ['a,ann@x.example,lims,CVE-2026-1234,high', []],
])('the row %s gets a warning for each slip, and no other', async (row, warnings) => {
  const { introduction } = await read('feed', `host,Owner,Project,cve,severity\n${row}\n`);

  expect(introduction.filter((line) => line.startsWith('Warning'))).toEqual(
    warnings.map((text) => expect.stringMatching(text)),
  );
});
