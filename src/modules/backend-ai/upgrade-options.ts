/** The options of the job `upgrade-backend-ai`. */

import { z } from 'zod';
import type { RecordOf } from '../../common/record-type.ts';
import { type BackendAiComponent, COMPONENTS } from './backend-ai.ts';

const NonEmptyList = z.array(z.string().min(1)).min(1);
const ComponentName = z.enum(Object.keys(COMPONENTS) as BackendAiComponent[]);
/** It appears in reports and in the host's process list. */
const HealthUrl = z.string().regex(/^https?:\/\/[^@?]+$/, {
  error: 'must be an http or https URL without a user name, password or query string',
});

export const BackendAiOptions = z.strictObject({
  release: z
    .string()
    .min(1)
    .optional()
    .describe(
      'The release to upgrade to, such as 24.09.2. The default is the newest release of the installed release series',
    ),
  shortest: z
    .boolean()
    .default(false)
    .describe(
      'When the upgrade passes through a release series, such as 24.03, install only the last release of that series instead of all its releases',
    ),
  components: z
    .partialRecord(ComponentName, NonEmptyList)
    .refine(({ manager, agent }) => manager !== undefined && agent !== undefined, {
      error: 'must list hosts for at least `manager` and `agent`',
    })
    .describe(
      'The hosts that run each Backend.AI component. Database migrations run on the first manager host',
    ),
  environment: z
    .string()
    .min(1)
    .default('/home/bai/{{ package }}/.venv')
    .describe(
      'Path of the Python environment of each component. {{ package }} is replaced with the package name, such as manager, agent or webserver',
    ),
  folder: z
    .string()
    .min(1)
    .default('/home/bai/manager')
    .describe('The folder of the Backend.AI manager, which contains alembic.ini'),
  appProxyAlembic: z
    .string()
    .startsWith('/')
    .default('/home/bai/appproxy-coordinator/alembic-appproxy.ini')
    .describe(
      'Path of the Alembic configuration file for the app proxy database, on the first coordinator host',
    ),
  user: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The user who owns the Python environments and the manager's folder. Nightshift uses sudo to run commands as this user. The default is the SSH user",
    ),
  backup: NonEmptyList.describe(
    'A command that backs up the databases, such as [/usr/local/bin/save-database]. It runs on the first manager host and must not overwrite earlier backups',
  ),
  minorMinutes: z
    .number()
    .positive()
    .default(20)
    .describe(
      'Expected downtime of a minor upgrade, in minutes. An upgrade only starts if it is expected to finish before the maintenance window closes',
    ),
  majorMinutes: z
    .number()
    .positive()
    .default(180)
    .describe(
      'Expected downtime of a major upgrade in minutes, including manual steps. If nobody confirms the manual steps within this time, the old release is restarted',
    ),
  notify: z
    .array(z.email())
    .default([])
    .describe(
      'Mail addresses of your Backend.AI users. They are notified when an upgrade is approved and when it has ended',
    ),
  noticeHours: z
    .number()
    .nonnegative()
    .default(0)
    .describe('How many hours to wait between notifying the Backend.AI users and starting the upgrade'),
  health: z
    .partialRecord(ComponentName, HealthUrl)
    .default({})
    .describe(
      'Health check URLs for components that do not listen at their default address, such as { webserver: "https://{{ host }}:8443/readyz" }. Each URL is requested from the component\'s own host',
    ),
  answerWithinSeconds: z
    .number()
    .nonnegative()
    .max(1200)
    .default(120)
    .describe('How many seconds a component may take to pass its health check after `settleSeconds`'),
  settleSeconds: z
    .number()
    .nonnegative()
    .default(20)
    .describe('How many seconds to wait between starting the components and checking them'),
  pollSeconds: z
    .number()
    .positive()
    .default(5)
    .describe('How often to check the progress of commands and health checks, in seconds'),
  outsideWindow: z.boolean().default(false).describe('Make changes even if the maintenance window is closed'),
});

export type BackendAiSettings = RecordOf<typeof BackendAiOptions>;
