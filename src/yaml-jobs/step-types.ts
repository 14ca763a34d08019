/** Registry of all step types. To add one, write its file and add it here. */

import { ansible } from './step-ansible.ts';
import { approval } from './step-approval.ts';
import { drain } from './step-drain.ts';
import { http } from './step-http.ts';
import { job } from './step-job.ts';
import { mail } from './step-mail.ts';
import { reboot } from './step-reboot.ts';
import { script } from './step-script.ts';
import { local, ssh } from './step-ssh.ts';
import type { StepType } from './step-type.ts';
import { wait } from './step-wait.ts';

export const STEP_TYPES: Readonly<Record<string, StepType>> = {
  ssh,
  script,
  local,
  ansible,
  http,
  wait,
  approval,
  mail,
  job,
  reboot,
  drain,
};
