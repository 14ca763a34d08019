/** The evidence of a period, as a client reads it from the JSON file. */
import { json } from 'node:stream/consumers';
import {
  type RuleEvidence,
  readRuleEvidence,
} from '../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import { ruleEvidenceFile } from '../../src/modules/hypervisors/pages/deadlines/rule-evidence-file.ts';

export async function readWholeEvidence(...args: Parameters<typeof readRuleEvidence>): Promise<RuleEvidence> {
  return (await json(ruleEvidenceFile(await readRuleEvidence(...args), 'json').content)) as RuleEvidence;
}
