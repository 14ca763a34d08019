/** The step types of YAML jobs that act on a hypervisor. */
import { drainStep } from './drain.ts';
import { rebootStep } from './reboot.ts';

export default { reboot: rebootStep, drain: drainStep };
