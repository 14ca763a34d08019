/** Answers `why` for the subjects of this module. */

import type { Explain } from '../../../../core/actions/explain.ts';
import { readView } from '../read-view.ts';
import { whyController } from './explain-controller.ts';
import { whyFix } from './explain-fix.ts';
import { whyHypervisor } from './explain-hypervisor.ts';
import { whyRule } from './explain-rule.ts';

const explain: Explain = async (engine, words, context) => {
  const view = await readView(engine, context);
  const isConfigFaulty = view.site.fingerprints === undefined;
  if (isConfigFaulty)
    context.warn?.(
      'The configuration has errors, so required fixes and deadlines are unknown. Run: nightshift check-config',
    );
  return (
    (await whyHypervisor(engine, words, view)) ??
    (await whyController(engine, words, view)) ??
    whyRule(words, view, context.config.http?.publicUrl) ??
    whyFix(words, view, context.config.http?.publicUrl)
  );
};

export default explain;
