tests:
  - name: renews only the certificate that is about to expire
    hosts: { web01: { groups: [web] }, web02: { groups: [web] } }
    commands:
      - { command: "* openssl x509 *", on: web02, exit: 1 }
      - { command: "*" }
    expect:
      effects: ["web02: sudo -n script renew web02 /etc/nginx/tls", "web02: sudo -n systemctl reload nginx"]

  - name: restores the old certificate if nginx refuses the new one
    hosts: { web01: { groups: [web] } }
    commands:
      - { command: "* openssl x509 *", exit: 1 }
      - { command: "* reload nginx", exit: 1 }
      - { command: "*" }
    expect:
      state: failed
      inOrder: ["* script renew *", "* reload nginx", "* cp -p */cert.old */cert.pem"]
