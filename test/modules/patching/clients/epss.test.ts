/** The file of EPSS scores, as FIRST publishes it and as a spreadsheet saves it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { openVulnerabilityReader } from '../../../../src/modules/patching/clients/vulnerabilities.ts';

const SCORES = `#model_version:v2025.03.14,score_date:2026-11-19T12:55:00Z
cve,epss,percentile
CVE-2026-1001,0.94321,0.99
CVE-2026-1002,0.00042,0.12
`;

function read(content: string | Buffer) {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-epss-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'scores'), content);
  const wanted = new Set(['CVE-2026-1001', 'CVE-2026-1003']);
  return openVulnerabilityReader().epss(join(dir, 'scores'), wanted, new AbortController().signal);
}

it.each([
  ['gzip', gzipSync(SCORES)],
  ['semicolons and decimal commas', SCORES.replaceAll(',', ';').replaceAll('0.', '0,')],
])('reads the EPSS scores of the requested CVEs from a file with %s', async (_, content) => {
  expect(await read(content)).toEqual({
    scoredAt: '2026-11-19T00:00:00.000Z',
    scores: { 'CVE-2026-1001': 0.94321 },
  });
});

it.each([
  ['expected rows with the columns cve and epss', '<html>Sign in</html>'],
  ['the score of CVE-2026-1001 is "94%"', SCORES.replace('0.94321', '94%')],
])('rejects an invalid EPSS file with the message: %s', async (why, content) => {
  await expect(read(content)).rejects.toThrow(why);
});
