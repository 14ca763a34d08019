/** The buttons on the page of a run, and how its ways to go on differ. */

import { whyNoRealRetry } from '../../actions/pending-actions.ts';
import { ownCommands } from '../../actions/running-commands.ts';
import { canResume, isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { targetsLeft, targetsToRetry, unreachedTargets } from '../../yaml-jobs/targets/target-results.ts';
import { againButton, confirmButton } from '../parts/actions.ts';
import { buttons } from '../parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import type { Visit } from '../visit.ts';

export function runControls(visit: Visit, run: RunDetails): { buttons: Html; explanation: HtmlContent } {
  const button = (form: string, label: string): HtmlContent =>
    confirmButton(visit, { form, label, subject: { run: run.id } });
  const retry = run.acting && whyNoRealRetry(visit, run) === undefined ? nameRetry(run) : undefined;
  const retryButton = retry && button('retry', retry);
  if (!isOver(run.state))
    return {
      buttons: buttons(retryButton, button('stop', 'Cancel'), button('kill', 'Kill')),
      explanation: false,
    };

  const ways = [
    {
      button: retryButton,
      name: retry,
      effect: 'starts a new run on only those hosts, from the first step.',
    },
    {
      button: canResume(run) && button('resume', 'Resume'),
      name: 'Resume',
      effect: 'continues this run where it has stopped, without repeating the steps that have succeeded.',
    },
    {
      button: againButton(visit, run),
      name: 'Run again',
      effect: 'lets you change the options, and preview a new run of the whole job.',
    },
  ].filter((way) => way.button);
  const stop = ownCommands(run).length > 0 && button('stop', 'Stop commands');
  return {
    buttons: buttons(stop, ...ways.map((way) => way.button)),
    explanation:
      ways.length > 1 &&
      html`<ul class="quiet">${ways.map(({ name, effect }) => html`<li><b>${name}</b> ${effect}</li>`)}</ul>`,
  };
}

/** Undefined if no host is left. */
function nameRetry(run: RunDetails): string | undefined {
  if (targetsLeft(run, 'interrupted').length > 0) return 'Retry unfinished hosts';
  if (targetsToRetry(run).length > 0) return 'Retry failed hosts';
  return unreachedTargets(run).length > 0 ? 'Run on skipped hosts' : undefined;
}
