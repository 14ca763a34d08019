tests:
  - name: downloads an announced release, copies it to the bastion, and notifies operators
    releases:
      site: example
      installed: { AI Factory: 2.3.9 }
      nodes: { control: [ctl1] }
    mailboxes:
      announcements:
        - |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: AI Factory 2.4.0 released
          Date: Tue, 24 Nov 2026 09:00:00 +0000
          Message-ID: <240@ai-factory.example>

          Minor release: iaas-console and observability. No downtime (rolling deployment).

          https://downloads.ai-factory.example/releases/2.4.0/ai-factory-2.4.0.tar.gz
          SHA256: b0eb32fc3f651fa65c9c00a0a06fb8dcb5a726900f923a322586cb56eeebb0d4
    expect:
      effects: ["bundles: fetch 2.4.0", "bundles: deliver 2.4.0"]
      mails: [{ to: operators@*, subject: "*2.4.0*" }]
