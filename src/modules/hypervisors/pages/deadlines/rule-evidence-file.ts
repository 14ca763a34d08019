/** The evidence of a period as a CSV or JSON file, which is made while it is being sent. */

import { Readable } from 'node:stream';
import { csvFile, jsonFile, toCsvLines } from '../../outlook/required-fixes/evidence-files.ts';
import { EVIDENCE_COLUMNS, type EvidenceReading } from '../../outlook/standing-rule/rule-evidence.ts';

/** A CSV file has no place for a remark, so each row repeats what the JSON file says at its top. */
const CSV_COLUMNS = [...EVIDENCE_COLUMNS, 'periodTimeZone', 'covers'];

/** Destroying the content ends the reading. */
export function ruleEvidenceFile(evidence: EvidenceReading, format: 'csv' | 'json') {
  const name = `security-updates-${evidence.about.from}-to-${evidence.about.to}`;
  if (format === 'json') return { ...jsonFile(name, {}), content: Readable.from(writeJson(evidence)) };
  const file = csvFile(name, CSV_COLUMNS, '');
  return { ...file, content: Readable.from(writeCsv(file.content, evidence)) };
}

async function* writeCsv(heading: string, { about, batches }: EvidenceReading): AsyncGenerator<string> {
  const { periodTimeZone, covers } = about;
  yield heading;
  for await (const { rows } of batches)
    yield toCsvLines(
      rows.map((row) => ({ ...row, periodTimeZone, covers })),
      CSV_COLUMNS,
    );
}

async function* writeJson({ about, batches }: EvidenceReading): AsyncGenerator<string> {
  let current: string | undefined;
  let count = 0;
  yield JSON.stringify(about, null, 2).slice(0, -'\n}'.length);
  for await (const { list, rows } of batches) {
    if (list !== current) {
      yield `${current === undefined ? '' : '\n  ]'},\n  "${list}": [`;
      [current, count] = [list, 0];
    }
    yield rows
      .map((row) => `${count++ === 0 ? '' : ','}\n    ${JSON.stringify(row, EVIDENCE_COLUMNS)}`)
      .join('');
  }
  yield '\n  ]\n}\n';
}
