- name: Deploy Café
  group: web
  description: Install a version & restart
  timeout: 1h 30m
  loglimit: 500MB
  options:
    - { name: app_version, values: [1.10, 2.0], enforced: true, value: 1.10 }
    - { name: token, secure: true, valueExposed: true, value: not-to-be-copied }
  nodefilters:
    filter: 'tags: web+prod !name: web0.*'
    dispatch: { threadcount: 2, keepgoing: false }
  schedule:
    time: { seconds: '0', minute: 0/20, hour: '03' }
    month: '*'
    weekday: { day: 2-6 }
    year: '*'
  notification:
    onfailure:
      email: { recipients: 'web@example.org, ops@example.org', subject: '${job.name} failed' }
      urls: https://hooks.example.org/not-to-be-copied
  sequence:
    keepgoing: false
    strategy: node-first
    commands:
      - description: Install
        script: |-
          #!/bin/sh
          TOKEN='@option.token@' install-app "@option.app_version@" <"$1"
        args: /etc/${node.name}.conf
        errorhandler: { exec: roll-back, keepgoingOnSuccess: true }
      - jobref: { name: Announce, args: '-text "now ${option.app_version}"' }
- name: Announce
  options:
    - { name: text, value: hello }
  sequence:
    commands:
      - { type: localexec, nodeStep: true, configuration: { command: 'wall ${option.text}' } }
