"""Prints as JSON which of Nova's rules allow a user with one role to act on another project, and on their own.

    python3 - NOVA_CONF ROLE < nova-rights.py

It evaluates every rule with the lab's Nova, so it also covers the APIs that no test calls.
"""
import json
import sys

from nova import conf, context, policies, policy

nova_conf, role = sys.argv[1:]
conf.CONF([], project='nova', default_config_files=[nova_conf])
policy.init(suppress_deprecation_warnings=True)
user = context.RequestContext('me', 'own', roles=[role])


def allowed(**target):
    apis = [rule.name for rule in policies.list_rules() if ':' in rule.name]
    return [name for name in apis if user.can(name, target, fatal=False)]


json.dump({'other': allowed(project_id='other', user_id='other'),
           'own': allowed(project_id='own', user_id='me')}, sys.stdout)
