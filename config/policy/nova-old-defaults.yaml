# Required in addition to nova.yaml if Nova has `enforce_new_defaults = false`, which is the default before 2024.2.
# Remove it when you switch to the new defaults, or it lets every role of a project change that project's servers.
#
# The old defaults allow everything to a request with the flag is_admin, which nova.yaml gives to both roles. They also
# let any role act in its own project. These rules close both ways for Nightshift's roles, and change nothing for others.
nightshift_old_default: "role:admin or (project_id:%(project_id)s and not rule:nightshift_reads)"

"project_member_api": "rule:nightshift_old_default"
"project_reader_api": "rule:nightshift_old_default"
"project_member_or_admin": "rule:nightshift_old_default"
"project_reader_or_admin": "rule:nightshift_old_default"
