/** The evidence for a required fix as files, with one row for each hypervisor. */
import { stringify } from 'csv-stringify/sync';
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../../common/record-type.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { FIX_STATES, isProtected } from '../../tables/fix-verdict.ts';
import { describeEvidence } from '../../updates/required-fixes/describe-finding.ts';
import { type FixStatus, type HostFix, isMet } from './fix-evidence.ts';

const RowSchema = z.object({
  hypervisor: z.string(),
  state: z.enum(FIX_STATES),
  protected: z.boolean().describe('True if the state is fixed, mitigated or not-affected'),
  disabledAndEmpty: z.boolean(),
  system: z.string().nullable().describe('The distribution, such as debian 12'),
  running: z.string().nullable().describe('The version that is in effect, for each package of the fix'),
  required: z.string().nullable(),
  bootId: z.string().nullable(),
  protectedSince: Timestamp.nullable().describe('When the hypervisor was first seen to be protected'),
  checkedAt: Timestamp.nullable().describe('When the hypervisor last answered a check'),
  evidence: z.string(),
  controller: z.boolean().describe('True if the machine is a controller instead of a hypervisor'),
});

export const FixEvidenceSchema = z
  .object({
    id: z.string(),
    deadline: Timestamp,
    met: z
      .boolean()
      .describe('Whether every hypervisor and controller is protected, or is disabled and empty'),
    hypervisors: z.array(RowSchema),
    controllers: z.array(RowSchema),
  })
  .meta({ id: 'FixEvidence' });

export function fixEvidence(fix: FixStatus): RecordOf<typeof FixEvidenceSchema> {
  const rows = fix.hosts.map(evidenceRow);
  return {
    id: fix.id,
    deadline: toIso(fix.deadline),
    met: isMet(fix),
    hypervisors: rows.filter((row) => !row.controller),
    controllers: rows.filter((row) => row.controller),
  };
}

function listVersions({ findings }: HostFix, which: 'running' | 'required'): string | null {
  const known = findings.filter((finding) => finding[which] !== undefined);
  return known.length === 0
    ? null
    : known.map((finding) => `${finding.package} ${finding[which]}`).join('; ');
}

function evidenceRow(host: HostFix): RecordOf<typeof RowSchema> {
  return {
    hypervisor: host.name,
    state: host.state,
    protected: isProtected(host.state),
    disabledAndEmpty: host.isOutOfService,
    system: host.system ?? null,
    running: host.provenAt === undefined ? listVersions(host, 'running') : null,
    required: listVersions(host, 'required'),
    bootId: host.bootId ?? null,
    protectedSince: toIso(host.since) ?? null,
    checkedAt: toIso(host.checkedAt) ?? null,
    evidence: describeEvidence(host),
    controller: host.isController,
  };
}

/** The JSON file has the whole evidence, and the CSV file its rows. */
export function evidenceFiles(fix: FixStatus) {
  const evidence = fixEvidence(fix);
  const name = `${fix.id.replaceAll(':', '-')}-evidence`;
  const columns = Object.keys(RowSchema.shape);
  const lines = toCsvLines([...evidence.hypervisors, ...evidence.controllers], columns);
  return { csv: csvFile(name, columns, lines), json: jsonFile(name, evidence) };
}

/** No cell can run as a formula. */
export function toCsvLines(rows: readonly object[], columns: string[]): string {
  return stringify([...rows], {
    columns,
    escape_formulas: true,
    quoted_match: ';',
    cast: { boolean: String },
  });
}

/** Excel needs the byte order mark to read UTF-8. */
export function csvFile(name: string, columns: string[], lines: string) {
  const content = stringify([columns], { bom: true }) + lines;
  return { fileName: `${name}.csv`, type: 'text/csv; charset=utf-8', content };
}

export function jsonFile(name: string, evidence: object) {
  const content = `${JSON.stringify(evidence, null, 2)}\n`;
  return { fileName: `${name}.json`, type: 'application/json', content };
}
