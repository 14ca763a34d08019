# Rights of the roles nightshift-reader and nightshift-drainer in Nova. See docs/guides/credentials.md.
# Each rule repeats Nova's default. If your site has changed one of them, add the last alternative to your own rule.
nightshift_reads: "role:nightshift-reader or role:nightshift-drainer"

# Nova's database hides the servers of other projects unless a request has the flag is_admin, whatever the rules say.
# Nova sets that flag by evaluating this rule once, and then uses the same rule for its admin APIs. The second
# alternative holds only for that first evaluation, so the roles see all projects and get no admin API.
# The flag would also widen what the roles member and reader allow, so a user who has one of them does not get it.
context_is_admin: "role:admin or (rule:nightshift_reads and not role:member and not role:reader and not is_admin:True)"
# By default, these two rules trust the flag. Make sure that none of your own rules does.
admin_api: "role:admin"
admin_or_owner: "role:admin or (project_id:%(project_id)s and not rule:nightshift_reads)"

# Reading
"os_compute_api:os-services:list": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-hypervisors:list-detail": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-hypervisors:show": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-aggregates:index": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-migrations:index": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-server-groups:index:all_projects": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-extended-server-attributes": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-instance-actions:events:details": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:detail:get_all_tenants": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:allow_all_filters": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:migrations:show": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-server-groups:index": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:os-server-shares:index": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:os-instance-actions:list": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:os-instance-actions:show": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:detail": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:show": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:show:flavor-extra-specs": "rule:project_reader_or_admin or rule:nightshift_reads"

# Draining
"os_compute_api:os-services:update": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate_live": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate_live:host": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate:host": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:servers:migrations:delete": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:servers:migrations:force_complete": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:servers:confirm_resize": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:servers:stop": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:servers:start": "rule:project_member_or_admin or role:nightshift-drainer"
