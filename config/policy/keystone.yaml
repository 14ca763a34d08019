# Rights of the roles nightshift-reader and nightshift-drainer in Keystone: reading the owners of servers and their roles.
nightshift_reads: "role:nightshift-reader or role:nightshift-drainer"

# The defaults of these rules differ between releases. They follow a rule that has changed in the same way.
# If your site has changed list_users or list_project_tags, check the rules that refer to them.
"identity:get_user": "(rule:admin_required and rule:identity:list_users) or (role:reader and system_scope:all) or (role:reader and token.domain.id:%(target.user.domain_id)s) or user_id:%(target.user.id)s or rule:nightshift_reads"
"identity:get_project": "rule:identity:list_project_tags or rule:nightshift_reads"
"identity:list_role_assignments": "(rule:admin_required and rule:identity:list_users) or (role:reader and system_scope:all) or (role:reader and domain_id:%(target.domain_id)s and not None:%(target.domain_id)s) or rule:nightshift_reads"
