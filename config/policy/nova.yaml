# Rights of the roles nightshift-reader and nightshift-drainer in Nova. See docs/guides/openstack-roles.md.
# All other roles keep their default rights, from Zed to 2026.1 and with either value of `enforce_new_defaults`.
# If your site has changed one of these rules, add the part that names Nightshift to your own rule.
# If it has changed os-server-shares:show, check the rules that refer to that one.
# With the old defaults, the two roles can also read single shares of servers, and on Zed os-tenant-networks.
nightshift_reads: "role:nightshift-reader or role:nightshift-drainer"
nightshift_only: "rule:nightshift_reads and not role:admin and not role:member and not role:reader"

# Nova's database hides the servers of other projects unless a request has the flag is_admin, whatever the rules say.
# Nova sets that flag by evaluating this rule once, and then uses the same rule for its admin APIs. The second
# alternative holds only for that first evaluation, so the roles see all projects and get no admin API.
# The flag would also widen what the roles member and reader allow, so a user who has one of them does not get it.
context_is_admin: "role:admin or (rule:nightshift_only and not is_admin:True)"

# The old defaults allow everything to a request with that flag, and let any role act in its own project. These rules
# close both ways for Nightshift's roles. Make sure that none of your own rules trusts the flag.
# The rules project_*_api and service_api are left alone, so Nova still applies `enforce_new_defaults` to them.
admin_api: "is_admin:True and not rule:nightshift_only"
admin_or_owner: "(is_admin:True or project_id:%(project_id)s) and not rule:nightshift_only"
project_reader_or_admin: "rule:context_is_admin or (rule:project_reader_api and not rule:nightshift_only)"
project_member_or_admin: "rule:context_is_admin or (rule:project_member_api and not rule:nightshift_only)"
# Nova has project managers and a service role since 2025.2. Earlier releases log that the two rules are not defined.
project_manager_or_admin: "rule:context_is_admin or (role:manager and rule:project_manager_api)"
service_or_admin: "rule:context_is_admin or (role:service and rule:service_api)"
# Admins can manage the shares of other projects only since 2026.1, as with the rule for showing a share.
nightshift_share_default: "(rule:project_member_api and not rule:nightshift_only) or (rule:context_is_admin and rule:os_compute_api:os-server-shares:show)"
"os_compute_api:os-server-shares:create": "rule:nightshift_share_default"
"os_compute_api:os-server-shares:delete": "rule:nightshift_share_default"

# Reading
"os_compute_api:os-services:list": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-hypervisors:list-detail": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-hypervisors:show": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-aggregates:index": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-migrations:index": "rule:project_manager_or_admin or rule:nightshift_reads"
"os_compute_api:os-migrations:index:all_projects": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-migrations:index:host": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-server-groups:index:all_projects": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-extended-server-attributes": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-instance-actions:events:details": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:detail:get_all_tenants": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:allow_all_filters": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:servers:migrations:show": "rule:context_is_admin or rule:nightshift_reads"
"os_compute_api:os-server-groups:index": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:os-server-shares:index": "rule:os_compute_api:os-server-shares:show or rule:nightshift_reads"
"os_compute_api:os-instance-actions:list": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:os-instance-actions:show": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:detail": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:show": "rule:project_reader_or_admin or rule:nightshift_reads"
"os_compute_api:servers:show:flavor-extra-specs": "rule:project_reader_or_admin or rule:nightshift_reads"

# Draining
"os_compute_api:os-services:update": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate_live": "rule:project_manager_or_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate_live:host": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate": "rule:project_manager_or_admin or role:nightshift-drainer"
"os_compute_api:os-migrate-server:migrate:host": "rule:context_is_admin or role:nightshift-drainer"
"os_compute_api:servers:migrations:delete": "rule:project_manager_or_admin or role:nightshift-drainer"
"os_compute_api:servers:migrations:force_complete": "rule:project_manager_or_admin or role:nightshift-drainer"
"os_compute_api:servers:confirm_resize": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:servers:stop": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:servers:start": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:os-unrescue": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:os-pause-server:pause": "rule:project_member_or_admin or role:nightshift-drainer"
"os_compute_api:os-pause-server:unpause": "rule:project_member_or_admin or role:nightshift-drainer"

# No rule lets these roles create or delete a server, so they cannot start the test servers of a trial.

# Signs of life. Drains work without this rule, but do not notice a guest that hangs or does not boot.
"os_compute_api:os-server-diagnostics": "rule:context_is_admin or role:nightshift-drainer"
