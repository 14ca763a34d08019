summary: Tell the owners of the servers on one hypervisor about a new network
targets:
  from: servers
  where: { hypervisor: hv12 }
steps:
  - name: tell
    mail: { to: owners, subject: A new network, text: Your servers get a faster network in December. }
