/** The catalog of exploited vulnerabilities, after other programs have rewritten it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openVulnerabilityReader } from '../../../../src/modules/patching/clients/vulnerabilities.ts';

const CVE = 'CVE-2026-1234';
const folder = mkdtempSync(join(tmpdir(), 'nightshift-kev-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(head: object, ...vulnerabilities: readonly object[]) {
  const file = join(folder, 'kev.json');
  const catalog = { dateReleased: '2026-12-22T17:04:19Z', count: 1, vulnerabilities, ...head };
  writeFileSync(file, JSON.stringify(catalog));
  return openVulnerabilityReader().kev(file, new AbortController().signal);
}

it.each([
  [{ dateReleased: '2026-12-22 18:04:19+0100' }, {}],
  [{ count: '1' }, {}],
  [{}, { cveID: ' cve-2026-1234' }],
  [{}, { dueDate: '13.01.2027' }],
])('reads a KEV catalog correctly despite format variations (header: %j, entry: %j)', async (head, entry) => {
  expect(await read(head, { cveID: CVE, dueDate: '2027-01-13', ...entry })).toEqual({
    releasedAt: '2026-12-22T17:04:19.000Z',
    cves: { [CVE]: '2027-01-13' },
  });
});

it('skips only invalid and ambiguous values in the KEV catalog, and reports them', async () => {
  const { cves, leftOut } = await read({}, { cveID: CVE, dueDate: '01/02/2027' }, { cveID: 'CVE-20' });

  expect(cves).toEqual({ [CVE]: null });
  expect(leftOut).toBe(`dueDate "01/02/2027" of ${CVE} and cveID "CVE-20"`);
});

it.each([
  [{ count: null }, CVE, /, but count is missing or invalid$/],
  [{ dateReleased: 'today' }, CVE, /, but dateReleased is missing or invalid$/],
  [{}, 'unknown', /: the catalog has no valid entries: cveID "UNKNOWN"$/],
])(
  'gives a one-sentence error for an invalid KEV catalog (header: %j, entry: %s)',
  async (head, cveID, message) => {
    await expect(read(head, { cveID })).rejects.toThrow(message);
  },
);
