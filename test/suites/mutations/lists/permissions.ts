/** Bugs in the guards that decide who may start what, and whether a run may change anything. */
import { mutantsOf } from '../mutant.ts';

const SITE_JOBS = ['test/modules/hypervisors/clients/site-job-guards.test.ts'];

export const PERMISSIONS = [
  ...mutantsOf('src/core/installation/jobs.ts', SITE_JOBS, [
    ["a site's job has no guards", '.map(withSiteJobGuards)', ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/clients/site-job-guards.ts', SITE_JOBS, [
    ["a site's job ignores the policy never", 'await readVeto(ctx, id, found)', 'undefined'],
    [
      "a site's job ignores a never that names a project",
      'readVeto(ctx, id, found)',
      "readVeto(ctx, id, { ...found, projectName: '' })",
    ],
    [
      "a site's job ignores a claim",
      'if (refusal === undefined) return;',
      "if (refusal === undefined || refusal.guard === 'claim') return;",
    ],
    ["a site's job ignores an outage", 'update: undefined,', 'update: undefined, maintenance: undefined,'],
    ["a site's job moves a server to a claimed host", 'await readTarget(scope, to)', 'undefined'],
  ]),
  ...mutantsOf(
    'src/core/console/parts/scripts.ts',
    ['test/core/console/own-jobs.system.test.ts'],
    [
      ['everybody can read scripts', '!mayOperate(may, job) || ', ''],
      ['a deleted job loses its restriction', 'found.restricted || ', ''],
      ['a restriction does not cover earlier runs', ' || engine.jobs.get(job)?.job.restricted === true', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/actions/format-log.ts',
    ['test/core/actions/run-output.test.ts'],
    [['output can control a terminal', 'asPrinted(line.message)', 'line.message']],
  ),
  ...mutantsOf(
    'src/core/actions/format-log.ts',
    ['test/core/actions/format-log.test.ts'],
    [['output in the log can control a terminal', 'asPrinted(message)', 'message']],
  ),
  ...mutantsOf(
    'src/core/engine/runs/run-search.ts',
    ['test/core/engine/run-search.test.ts'],
    [['a filter of runs can confirm a masked secret', '[own, JSON.parse(options)', '[JSON.parse(options)']],
  ),
  ...mutantsOf(
    'src/core/hosts/ansible-access.ts',
    ['test/core/hosts/ansible-inventory.test.ts'],
    [
      [
        'a host with an unknown address is reached by its name',
        'unknown !== undefined && !isListed',
        'false',
      ],
      ['a host behind an unknown proxy is reached directly', 'if (way.hasOtherProxy)', 'if (false)'],
      ['unreadable arguments for ssh count as none', 'if (unreadable.length > 0)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/shown-scripts.ts',
    ['test/core/console/own-jobs.system.test.ts'],
    [
      ['scripts show secrets', 'mask(script.text)', 'script.text'],
      ['scripts show a secret that cannot be read', 'unreadableSecrets.length > 0', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/options/inherited-rules.ts',
    ['test/modules/hypervisors/jobs/site-rules.test.ts'],
    [
      ["other jobs ignore the site's classes of servers", "classes: 'rule'", "classes: 'run'"],
      ["other jobs inherit the campaign's permissions", "kind === 'rule'", "kind !== 'run'"],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/options/steps/follow-site-rules.ts',
    ['test/modules/hypervisors/jobs/site-rules.test.ts'],
    [["a run's class loosens the site's rule for a project", 'ruleLayers.length > 1', 'false']],
  ),
  ...mutantsOf(
    'src/simulation/demo/present.ts',
    ['test/simulation/demo/readme.system.test.ts'],
    [['the demo mails the people in a real patch list', '? refuseRelay :', '? undefined :']],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/left-out-steps.ts',
    ['test/simulation/demo/readme.system.test.ts'],
    [["the demo sends the requests of a visitor's job", "needsRealWorld === 'http'", 'false']],
  ),
  ...mutantsOf(
    'src/simulation/demo/try-command.ts',
    ['test/simulation/demo/try-command.test.ts'],
    [['the demo runs a command twice', 'structuredClone(original)', 'original']],
  ),
  ...mutantsOf(
    'src/simulation/demo/site.ts',
    ['test/simulation/demo/readme.system.test.ts'],
    [['the demo logs in to the machines in a real file', '...first, ssh, jobs', '...first, jobs']],
  ),
  ...mutantsOf(
    'src/core/hosts/address-book.ts',
    ['test/core/hosts/address-book.test.ts'],
    [['a command goes to the namesake of a hypervisor', 'return agrees;', 'return true;']],
  ),
  ...mutantsOf(
    'src/core/http/option-permissions.ts',
    ['test/core/http/permissions.test.ts'],
    [
      ['one permitted host lets a request name any others', 'value.every(', 'value.some('],
      ['an empty list widens the scope to everything', '|| value.length === 0', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/http/option-permissions.ts',
    ['test/core/http/guards.test.ts'],
    [['a token for one job overrides the window', 'option !== OUTSIDE_WINDOW', 'true']],
  ),
  ...mutantsOf(
    'src/core/console/forms/confirmed-start.ts',
    ['test/core/console/pages.test.ts'],
    [
      ['a confirmed start follows after she has signed out', 'session === undefined', 'false'],
      ['a confirmed start follows after the window has closed', 'present.kind === verdict', 'true'],
    ],
  ),
  ...mutantsOf(
    'src/core/console/forms/preview-form.ts',
    ['test/core/console/pages.test.ts'],
    [['Start runs a value that was corrected', '!isPreviewOf(shown)', 'false']],
  ),
  ...mutantsOf(
    'src/core/actions/start-verdict.ts',
    ['test/core/actions/start-verdict.test.ts'],
    [['a preview that refuses can be started', ' ?? whyPreviewRefuses(wanted)', '']],
  ),
  ...mutantsOf(
    'src/core/actions/own-options.ts',
    ['test/core/actions/own-options.test.ts'],
    [['the options of a run show a secret', '? shown.scripts', '? texts']],
  ),
  ...mutantsOf(
    'src/core/http/permissions.ts',
    ['test/core/http/permissions.test.ts'],
    [
      [
        'a permission for one job freezes the installation',
        'job !== undefined && jobsNamedBy(may).includes(job)',
        'job === undefined || jobsNamedBy(may).includes(job)',
      ],
      [
        'a restricted job is started without being named',
        'isRestricted && !jobsNamedBy(may).includes(job)',
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/http/permissions.ts',
    ['test/core/http/guards.test.ts'],
    [
      [
        'an unrelated group lifts the limit to the scope of a job',
        'granted.every((may) => !jobsNamedBy(may).includes(job) || mustStayInScope(may, job))',
        'granted.every((may) => mustStayInScope(may, job))',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/http/auth.ts',
    ['test/core/http/auth.test.ts'],
    [['a read-only token makes changes', 'isReadOnly(request.method) || route.checksPermission', 'true']],
  ),
  ...mutantsOf(
    'src/core/http/auth.ts',
    ['test/core/http/own-jobs.system.test.ts'],
    [['a token for one job reads every route', 'mayRead(may, jobOfRequest(request))', 'true']],
  ),
  ...mutantsOf(
    'src/core/console/access/identify.ts',
    ['test/core/http/own-jobs.system.test.ts'],
    [['a token for one job reads every page without a session', 'readsEverything(token.may)', 'true']],
  ),
  ...mutantsOf(
    'src/common/dry-run.ts',
    ['test/common/dry-run.test.ts'],
    [
      [
        'a job that is not armed makes changes',
        "request.armed === false ? `${request.job} is not armed` : '',",
        '',
      ],
      [
        'a job that is armed for one aggregate changes all',
        'armed.aggregates.some((name) => aggregates.includes(name))',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/console/access/identify.ts',
    ['test/core/console/access.test.ts'],
    [
      [
        'a session from a former identity provider keeps its permissions',
        'return http.oidc?.issuer === credential.issuer',
        'return http.oidc !== undefined',
      ],
    ],
  ),
];
