/** Forms that concern the whole installation: freeze, thaw, breakers, a Redis that lost data, and dismissals. */

import { formatCount, formatList } from '../../../common/format.ts';
import { NO_REASON, withoutNoReason } from '../../../common/text/no-reason.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { describeLostChanges } from '../../actions/accept-redis.ts';
import { END_OF_REJECTION, listBreakers, RESET_BREAKER } from '../../actions/breakers.ts';
import { describeEndangered } from '../../actions/endangered.ts';
import { FREEZE, HALT, THAW } from '../../actions/mode.ts';
import { BREAKERS } from '../../breakers/breakers.ts';
import { formatText } from '../../reports/text.ts';
import { describeWork } from '../console-module.ts';
import { DISMISSED_NEEDS } from '../dismissals.ts';
import { type FormField, WHY_FIELD } from '../parts/fields.ts';
import { html } from '../parts/html.ts';
import { jobTitle } from '../parts/run-labels.ts';
import type { Visit } from '../visit.ts';
import { actionFields } from './action-fields.ts';
import { type ConsoleForms, nothingChanged, perform, subjectOf } from './form.ts';

const MODE_FIELD: FormField = {
  name: 'mode',
  label: 'How much to stop',
  radios: [
    [
      'freeze',
      'Freeze: start no new work',
      'Migrations and reboots that are in progress will finish, and cleanup will continue.',
    ],
    [
      'halt',
      'Halt: also abort running migrations',
      'Servers stay where they are. Use this during a storage or network incident.',
    ],
  ],
};

export const INSTALLATION_FORMS: ConsoleForms = {
  'dismiss-need': {
    open(visit) {
      const key = subjectOf(visit, 'key');
      const need = visit.overview.needs.find(({ dismissal }) => dismissal?.key === key);
      if (need?.dismissal === undefined) return nothingChanged('This item no longer needs attention.');
      const row = { table: DISMISSED_NEEDS, key, value: need.dismissal.cases };
      return {
        title: 'Dismiss this item?',
        facts: [need.headline, ...need.lines.map((line) => formatText(line, visit.zone))].map(asSentence),
        details: `It will be removed from "Needs attention" until there is a new case. ${need.otherwise}`,
        fields: [WHY_FIELD],
        button: 'Dismiss this item',
        async submit({ why = '' }) {
          await visit.ask(() =>
            visit.control.setRow(row, {
              by: visit.by,
              why: why.slice(0, 1000),
              did: `dismissed the item "${need.headline}"`,
            }),
          );
          return { text: 'The item was dismissed.' };
        },
      };
    },
  },
  // It has no `facts`: an emergency stop must never be refused because something changed.
  freeze: {
    open: async (visit) => ({
      title: 'Freeze all disruptive work?',
      details: [
        'No job will start a migration, a reboot or any other disruptive step until somebody lifts the freeze.',
        await describeEndangered({ kind: 'freeze', isPlanned: true }, visit),
        ...workInProgress(visit),
      ].map((line) => line && html`<p>${line}</p>`),
      fields: [{ ...MODE_FIELD, initial: visit.overview.mode.mode || 'freeze' }, ...actionFields(FREEZE)],
      button: 'Freeze all work',
      async submit({ mode, why }) {
        // A form that was opened before somebody else halted must not weaken that halt.
        const isHalt = mode === 'halt' || visit.overview.mode.mode === 'halt';
        await perform(visit, isHalt ? HALT : FREEZE, { body: { why } });
        return { text: `All jobs are ${isHalt ? 'halted' : 'frozen'}.` };
      },
    }),
  },
  thaw: {
    open(visit) {
      const { mode, why } = visit.overview.mode;
      if (mode === '') return nothingChanged('Jobs are not frozen.');
      return {
        title: 'Lift the freeze?',
        facts: [
          `${mode === 'halt' ? 'Halted' : 'Frozen'} by ${withoutNoReason(why)}`,
          ...workInProgress(visit),
        ],
        details: 'Jobs will continue with their migrations and reboots immediately.',
        fields: actionFields(THAW),
        button: 'Thaw',
        async submit(values) {
          await perform(visit, THAW, { body: { why: values.why } });
          return { text: 'The freeze is lifted.' };
        },
      };
    },
  },
  'reset-breaker': {
    async open(visit) {
      const name = subjectOf(visit, 'name');
      const breaker = (await listBreakers(visit.control)).find((one) => one.name === name);
      if (breaker?.state !== 'open')
        return nothingChanged(
          breaker?.by ? `${breaker.by} has already lifted this stop.` : 'This stop is not in force.',
        );
      const isRejected = (await visit.control.row(BREAKERS, name))?.rejected !== undefined;
      return {
        title: isRejected ? `Undo the rejection of ${name}?` : `Lift the stop of "${name}"?`,
        facts: [asSentence(breaker.why)],
        details: isRejected
          ? 'The next campaign will lift the pins, and reboot hypervisors into this kernel again.'
          : 'Past failures will no longer count. The stopped jobs will make changes again in their next run.',
        fields: actionFields(RESET_BREAKER),
        button: isRejected ? 'Undo the rejection' : 'Reset the breaker',
        async submit({ why = NO_REASON }) {
          const { wasRejected } = await perform(visit, RESET_BREAKER, { params: { name }, body: { why } });
          return {
            text: `The stop of "${name}" has been lifted.${wasRejected ? ` ${END_OF_REJECTION}` : ''}`,
          };
        },
      };
    },
  },
  'accept-redis': {
    async open({ engine, control, config, by, ask }) {
      if (engine.doubt === undefined) return nothingChanged('Redis is already trusted.');
      return {
        title: 'Continue with a Redis that lost data?',
        facts: [engine.doubt, ...(await describeLostChanges(await control.lostChanges(), config.timezone))],
        details:
          'Jobs will stay frozen until somebody lifts the freeze. Unfinished runs will wait for a decision, because they may have done more than Redis has recorded.',
        typeToConfirm: 'accept',
        button: 'Accept this Redis',
        async submit() {
          const waiting = await ask(() => control.acceptRedis({ by }));
          return {
            text: `You have accepted this Redis. Jobs are frozen, and ${formatCount(waiting, 'run needs', 'runs need')} a decision.`,
          };
        },
      };
    },
  },
};

function workInProgress(visit: Visit): string[] {
  const {
    engine,
    overview: { open },
  } = visit;
  const jobs = new Set(
    open
      .values()
      .filter(({ acting }) => acting)
      .map(({ job }) => job),
  );
  return [
    `Jobs with active runs: ${formatList(
      [...jobs].toSorted().map((job) => jobTitle(engine, job)),
      6,
    )}.`,
    ...describeWork(visit),
  ];
}
