# Rights of the roles nightshift-reader and nightshift-drainer in Placement. Both only read.
nightshift_reads: "role:nightshift-reader or role:nightshift-drainer"
# The defaults of old and new releases. Delete an alternative that your release does not allow.
nightshift_default: "role:admin or role:service or (role:reader and system_scope:all)"

"placement:resource_providers:list": "rule:nightshift_default or rule:nightshift_reads"
"placement:resource_providers:show": "rule:nightshift_default or rule:nightshift_reads"
"placement:resource_providers:inventories:list": "rule:nightshift_default or rule:nightshift_reads"
"placement:resource_providers:usages": "rule:nightshift_default or rule:nightshift_reads"
"placement:resource_providers:traits:list": "rule:nightshift_default or rule:nightshift_reads"
"placement:resource_providers:allocations:list": "rule:nightshift_default or rule:nightshift_reads"
"placement:allocations:list": "rule:nightshift_default or rule:nightshift_reads"
"placement:allocation_candidates:list": "rule:nightshift_default or rule:nightshift_reads"
