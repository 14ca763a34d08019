# Rights of the roles nightshift-reader and nightshift-drainer in Neutron: reading its agents.
nightshift_reads: "role:nightshift-reader or role:nightshift-drainer"

get_agent: "rule:admin_only or rule:nightshift_reads"
