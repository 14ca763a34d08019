# An example of batches, a script file, a secret and an error handler. Copy scripts/renew-certificate.sh along with
# this file, and add this to nightshift.yaml:
#   secrets: { caToken: { from: "file:/run/secrets/ca-token", jobs: [renew-certificates] } }
summary: Renew the web servers' certificates that expire within 30 days, five hosts at a time

options:
  folder: { type: string, default: /etc/nginx/tls, about: The folder with key.pem and cert.pem }

targets:
  from: hosts
  where: { group: web, tag: "!maintenance" }
  batch: 5

steps:
  - name: renew
    unless: { ssh: [sudo, -n, openssl, x509, -checkend, "2592000", -in, "{{ options.folder }}/cert.pem"] }
    script: { file: scripts/renew-certificate.sh }
    args: ["{{ target.name }}", "{{ options.folder }}"]
    env:
      CA_URL: https://ca.example.org/sign   # fixed, so that users cannot send the token to another server
      CA_TOKEN: "{{ secrets.caToken }}"
    sudo: true
    timeout: 2m
  - name: reload
    when: { value: "{{ steps.renew.outcome }}", is: done }
    ssh: [systemctl, reload, nginx]
    sudo: true
    effect: idempotent
    retry: { tries: 3, pause: 2s }
    onError:
      steps:
        - name: restore
          ssh: [cp, -p, "{{ options.folder }}/cert.old", "{{ options.folder }}/cert.pem"]
          sudo: true
          effect: idempotent
  - mail: { to: operators, template: report }   # sent only on success; a failure has its own notification
