/** The lists of mutants, by the word that selects each. */

import { ARMING } from './lists/arming.ts';
import { COMMANDS } from './lists/commands.ts';
import { CPU_GUARDS } from './lists/cpus.ts';
import { DATES } from './lists/dates.ts';
import { DRAINS } from './lists/drains.ts';
import { ERASING } from './lists/erasing.ts';
import { EXEMPTIONS } from './lists/exemptions.ts';
import { FENCING } from './lists/fencing.ts';
import { HARM_GUARDS } from './lists/harm.ts';
import { HEALTH } from './lists/health.ts';
import { INTERRUPTIONS } from './lists/interruptions.ts';
import { MAINTENANCE_GUARDS } from './lists/maintenances.ts';
import { MEMBERS } from './lists/members.ts';
import { NOTICES } from './lists/notices.ts';
import { OWNERS } from './lists/owners.ts';
import { PACKAGES } from './lists/packages.ts';
import { PERMISSIONS } from './lists/permissions.ts';
import { PINS } from './lists/pins.ts';
import { REBOOTS } from './lists/reboots.ts';
import { RECORD } from './lists/record.ts';
import { REINSTALLING } from './lists/reinstalling.ts';
import { REPAIR_GUARDS } from './lists/repairs.ts';
import { RETIREMENT_GUARDS } from './lists/retirements.ts';
import { RETURN_GUARDS } from './lists/returns.ts';
import { ROLES } from './lists/roles.ts';
import { SIGN_GUARDS } from './lists/signs.ts';
import { STOPS } from './lists/stops.ts';
import { VIEWS } from './lists/views.ts';
import { WINDOWS } from './lists/windows.ts';

export const LISTS = {
  interruptions: INTERRUPTIONS,
  commands: COMMANDS,
  dates: DATES,
  drains: DRAINS,
  harm: HARM_GUARDS,
  signs: SIGN_GUARDS,
  cpus: CPU_GUARDS,
  stops: STOPS,
  repairs: REPAIR_GUARDS,
  returns: RETURN_GUARDS,
  maintenances: MAINTENANCE_GUARDS,
  retirements: RETIREMENT_GUARDS,
  packages: PACKAGES,
  reboots: REBOOTS,
  pins: PINS,
  roles: ROLES,
  views: VIEWS,
  record: RECORD,
  windows: WINDOWS,
  health: HEALTH,
  permissions: PERMISSIONS,
  arming: ARMING,
  notices: NOTICES,
  members: MEMBERS,
  owners: OWNERS,
  exemptions: EXEMPTIONS,
  fencing: FENCING,
  erasing: ERASING,
  reinstalling: REINSTALLING,
};
