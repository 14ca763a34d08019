/** Answers `why` for a CVE, by the site's patch policy. */

import type { ExplainContext, ExplainEngine } from '../../../core/actions/explain.ts';
import { optionsIn } from '../../../core/config/control-settings.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { PatchOptions } from '../steps/patch-options.ts';
import { whyVulnerability } from './explain-vulnerability.ts';

/** The job whose options hold the patch policy. */
const POLICY_JOB = 'patch-compliance';

export default function explainPatching(
  engine: ExplainEngine,
  words: string,
  context: ExplainContext,
): Promise<SubjectNote | undefined> {
  return whyVulnerability(engine, words, withPatchPolicy({ ...context, warn: undefined }));
}

/** Commands that must work with a faulty configuration have not read the options of any job. */
export function withPatchPolicy(context: ExplainContext): ExplainContext {
  const options = readPatchOptions(context);
  if (options === undefined)
    context.warn?.(
      `The options of ${POLICY_JOB} in the configuration are not valid, so the dates below use the default policy.`,
    );
  return { ...context, config: { ...context.config, jobs: { [POLICY_JOB]: { options: options ?? {} } } } };
}

/** Undefined if they are not valid. */
function readPatchOptions({ config, raw }: ExplainContext) {
  if (raw === undefined) return config.jobs[POLICY_JOB]?.options ?? {};
  return optionsIn({ data: raw.config }, POLICY_JOB, PatchOptions);
}
