/** The forms of the core and of all modules, by the last part of their path. */
import { contributions } from '../../module-api/contributions.ts';
import { actForm } from './act-form.ts';
import { ANSWER_FORMS } from './answer-forms.ts';
import type { ConsoleForms } from './form.ts';
import { INSTALLATION_FORMS } from './installation-forms.ts';
import { JOB_FORMS } from './job-forms.ts';
import { RUN_FORMS } from './run-forms.ts';
import { SETTINGS_FORMS } from './settings-forms.ts';

export async function allForms(): Promise<ConsoleForms> {
  const lists = [
    ANSWER_FORMS,
    RUN_FORMS,
    JOB_FORMS,
    INSTALLATION_FORMS,
    SETTINGS_FORMS,
    ...(await contributions('forms')),
  ];
  const acts = (await contributions('pages')).flatMap((module) => Object.entries(module.acts ?? {}));
  return Object.fromEntries([
    ...lists.flatMap((forms) => Object.entries(forms)),
    ...acts.map(([name, act]) => [name, actForm(act)] as const),
  ]);
}
