/** Recognizes a Rundeck export that was put among the job files. */

import { isMapping } from '../../common/is-mapping.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import { parseYaml } from '../../core/config/yaml.ts';
import type { RecognizeJobFile } from '../../core/installation/foreign-job-files.ts';

const recognizeExport: RecognizeJobFile = ({ file, text }) => {
  const isExport = text.trimStart().startsWith('<')
    ? /<joblist[\s>]/.test(text)
    : text.includes('sequence') && [parseYaml(text).data].flat().some(isRundeckJob);
  if (!isExport) return undefined;
  return `this is a Rundeck export; convert it with \`nightshift import rundeck ${shellQuote(file)} --project NAME\`, then move it out of this folder`;
};
export default recognizeExport;

function isRundeckJob(entry: unknown): boolean {
  return isMapping(entry) && 'name' in entry && 'sequence' in entry;
}
