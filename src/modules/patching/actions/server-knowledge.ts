/** The servers that `patch-compliance` has seen, and what `why` says about their findings. */

import { memoizeLatest } from '../../../common/memoize.ts';
import { plainName } from '../../../common/names.ts';
import { type ExplainEngine, noteOf, withReport, withRunNote } from '../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { describeVerdict } from '../../../core/reports/verdicts.ts';
import type { ListedServer, ServerKnowledge } from '../../openstack/actions/server-subjects.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { newestFirst } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import type { RecordedServer } from '../findings/finding-records.ts';
import {
  explainOwner,
  explainServer,
  type KnownServer,
  ownerRemarks,
  serverRemarks,
} from '../reports/explain-owner.ts';
import { ownerReport, projectReport, serverReport } from '../reports/findings-report.ts';
import type { OwnerStatus } from '../reports/owner-status.ts';
import { PATCH_OWNERS, PATCH_SERVERS } from '../tables.ts';
import { withPatchPolicy } from './explain.ts';
import { type OwnerRecords, readOwnerRecords } from './owner-records.ts';

interface Sources extends Pick<ExplainEngine, 'control' | 'runs'>, OwnerRecords {
  readonly now: Date;
  readonly zone: string;
}

const listServers = memoizeLatest(
  (
    recorded: ReadonlyMap<string, RecordedServer>,
    owners: ReadonlyMap<string, OwnerStatus>,
  ): ListedServer[] => [
    ...owners
      .values()
      .flatMap(({ email, servers }) => servers.map((server) => ({ owner: email, ...server }))),
    ...Array.from(recorded, ([id, server]) => ({ id, project: server.projectName, ...server })),
  ],
);

export default {
  async list(control) {
    return listServers(...(await Promise.all([control.rows(PATCH_SERVERS), control.rows(PATCH_OWNERS)])));
  },

  async describe(engine, subject, context) {
    const { control, runs } = engine;
    const records = await readOwnerRecords(engine, withPatchPolicy(context));
    const sources = { control, runs, ...records, now: context.now, zone: context.config.timezone };
    if (subject.kind === 'server') return describeServer(subject.server, sources);
    return subject.kind === 'owner'
      ? describeOwner(subject.name, sources)
      : describeProject(subject.name, subject.servers, sources);
  },
} satisfies ServerKnowledge;

async function describeOwner(address: string, sources: Sources): Promise<SubjectNote | undefined> {
  const status = await sources.control.row(PATCH_OWNERS, mailKey(address));
  if (status === undefined) return undefined;
  const servers = status.servers.map((server) => withFindings(server, sources));
  const owner = sources.ownerOf(status);
  const note = explainOwner(owner, servers, sources);
  const report = ownerReport(
    { email: status.email, isHeld: status.held !== undefined, servers },
    { ...note, remarks: ownerRemarks(owner) },
    sources,
  );
  return withReport(noteOf(status, note), report, sources.zone);
}

async function describeServer(listed: ListedServer, sources: Sources): Promise<SubjectNote | undefined> {
  const { control, runs, zone } = sources;
  const [reply] = [...(await control.rows(OWNER_REPLIES)).values()]
    .filter(({ topic, server }) => topic === 'patch' && server.id === listed.id)
    .toSorted(newestFirst);
  const server = { ...withFindings(listed, sources), reply };
  if (server.findings.length === 0) return undefined;
  const row = await control.row(PATCH_OWNERS, mailKey(listed.owner ?? ''));
  const status = row?.servers.some(({ id }) => id === server.id) ? row : undefined;
  const owner = status && sources.ownerOf(status);
  const note = explainServer(server, owner, sources);
  const ofRun = await runs.why(`server ${server.name}`);
  const remarks = [
    ...serverRemarks(server, owner, zone),
    ...(ofRun ? [{ text: describeVerdict(ofRun.note) }] : []),
  ];
  const report = serverReport(server, { ...note, remarks }, sources);
  return withReport(withRunNote(noteOf(status ?? latestRun(sources), note), ofRun), report, zone);
}

function describeProject(
  name: string,
  listed: readonly ListedServer[],
  sources: Sources,
): SubjectNote | undefined {
  const servers = listed.map((server) => withFindings(server, sources));
  if (servers.every(({ findings }) => findings.length === 0)) return undefined;
  const report = projectReport(name, servers, sources);
  const note = { subject: `project ${plainName(name)}`, verdict: 'found', why: report.headline };
  return withReport(noteOf(latestRun(sources), note), report, sources.zone);
}

function withFindings(server: ListedServer, { findingsOf }: Sources): KnownServer {
  return { ...server, findings: findingsOf(server) };
}

function latestRun({ latest, now }: Sources): Pick<SubjectNote, 'run' | 'at'> {
  return latest ?? { run: '', at: now.toISOString() };
}
