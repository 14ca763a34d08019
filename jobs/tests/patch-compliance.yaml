tests:
  - name: mails the owner of a vulnerable server
    options: { feed: scanner }
    feeds:
      scanner:
        - hostname: db-2
          lastReport: "2026-11-24T06:00:00Z"
          findings: [{ id: CVE-2026-1234, tags: [Critical], score: 9.8, package: openssl }]
    expect:
      mails: [{ to: "*.example", text: "*CVE-2026-1234*" }, { to: operators@* }]
