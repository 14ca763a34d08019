/** Answers `why` for owners, for servers with patch findings, and for a CVE. */

import {
  type ExplainContext,
  type ExplainEngine,
  noteOf,
  withReport,
  withRunNote,
} from '../../../core/actions/explain.ts';
import { optionsIn } from '../../../core/config/control-settings.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { describeVerdict } from '../../../core/reports/verdicts.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { explainOwner, explainServer, ownerRemarks, serverRemarks } from '../reports/explain-owner.ts';
import { ownerReport, serverReport } from '../reports/findings-report.ts';
import type { OwnerStatus } from '../reports/owner-status.ts';
import { PatchOptions } from '../steps/patch-options.ts';
import { PATCH_OWNERS } from '../tables.ts';
import { whyVulnerability } from './explain-vulnerability.ts';
import { readOwnerRecords } from './owner-records.ts';

/** The job whose options hold the patch policy. */
const POLICY_JOB = 'patch-compliance';

/**
 * Explains `owner alice@…`, an address alone, `server` with its id, or the name of a server with findings. Undefined
 * for anything else, and if nothing is stored.
 */
export default async function explainPatching(
  engine: ExplainEngine,
  words: string,
  context: ExplainContext,
): Promise<SubjectNote | undefined> {
  const options = readPatchOptions(context);
  const when = {
    ...context,
    config: { ...context.config, jobs: { [POLICY_JOB]: { options: options ?? {} } } },
  };
  const vulnerability = await whyVulnerability(engine, words, when);
  if (vulnerability !== undefined) return vulnerability;
  const [, noun, name = words.trim()] = /^(owner|server)\s+(.+)$/.exec(words.trim()) ?? [];
  const zone = when.config.timezone;
  const view = { now: when.now, zone };
  const standings = await engine.control.rows(PATCH_OWNERS);
  const owner = noun === 'server' ? undefined : standings.get(mailKey(name));
  const found = noun === 'owner' ? undefined : findServer(name, standings);
  if (owner === undefined && found === undefined && noun !== 'server') return undefined;
  if (options === undefined)
    when.warn?.(
      `The options of ${POLICY_JOB} in the configuration are not valid, so the dates below use the default policy.`,
    );
  const { latest, findingsOf, ownerOf } = await readOwnerRecords(engine, when);
  if (owner !== undefined) {
    const servers = owner.servers.map((server) => ({ ...server, findings: findingsOf(server) }));
    const person = ownerOf(owner);
    const note = explainOwner(person, servers, zone);
    const report = ownerReport(
      { email: owner.email, isHeld: owner.held !== undefined, servers },
      { ...note, remarks: ownerRemarks(person) },
      view,
    );
    return withReport(noteOf(owner, note), report, zone);
  }
  const known = found?.server ?? { id: name, name: '', projectId: '' };
  const server = { ...known, findings: findingsOf(known) };
  if (server.findings.length === 0) return undefined;
  const by = found?.standing ?? latest ?? { run: '', at: when.now.toISOString() };
  const person = found && ownerOf(found.standing);
  const note = explainServer(server, person, zone);
  const ofRun = await engine.runs.why(`server ${server.name}`);
  const remarks = [
    ...serverRemarks(server, person),
    ...(ofRun ? [{ text: describeVerdict(ofRun.note) }] : []),
  ];
  return withReport(
    withRunNote(noteOf(by, note), ofRun),
    serverReport(server, { ...note, remarks }, view),
    zone,
  );
}

/** Finds a server by id or unique name. */
function findServer(name: string, standings: ReadonlyMap<string, OwnerStatus>) {
  const owned = [...standings.values()].flatMap((standing) =>
    standing.servers.map((server) => ({ standing, server })),
  );
  const byId = owned.find(({ server }) => server.id === name);
  const called = owned.filter(({ server }) => server.name === name);
  return byId ?? (called.length === 1 ? called[0] : undefined);
}

/** Undefined if they are not valid. */
function readPatchOptions({ config, raw }: ExplainContext) {
  if (raw === undefined) return config.jobs[POLICY_JOB]?.options ?? {};
  return optionsIn({ data: raw.config }, POLICY_JOB, PatchOptions);
}
