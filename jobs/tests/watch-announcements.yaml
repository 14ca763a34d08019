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
  - name: passes on a request to hold off
    releases: &site
      site: example
      installed: { AI Factory: 2.3.9 }
      nodes: { control: [ctl1], compute: [hv01, hv02] }
    mailboxes:
      announcements:
        - &release |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: AI Factory 2.4.0 released
          Date: Tue, 24 Nov 2026 05:00:00 +0000
          Message-ID: <m5@ai-factory.example>

          AI Factory 2.4.0 is available. It updates iaas-console.

          https://downloads.ai-factory.example/releases/2.4.0/ai-factory-2.4.0.tar.gz
          SHA256: b0eb32fc3f651fa65c9c00a0a06fb8dcb5a726900f923a322586cb56eeebb0d4
        - |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: Re: AI Factory 2.4.0 released
          Date: Tue, 24 Nov 2026 08:00:00 +0000
          Message-ID: <m8@ai-factory.example>
          In-Reply-To: <m5@ai-factory.example>

          Please hold off on upgrading for now. Two sites have lost their dashboards.
    expect: { mails: [{ subject: "*later mail first*" }, { text: "*hold off*" }] }
  - name: passes on a correction
    releases: *site
    mailboxes:
      announcements:
        - *release
        - |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: Re: AI Factory 2.4.0 released
          Date: Tue, 24 Nov 2026 08:00:00 +0000
          Message-ID: <m8@ai-factory.example>
          In-Reply-To: <m5@ai-factory.example>

          Sorry, one thing was missing: this release also upgrades OpenStack. Please plan a maintenance window.
    expect: { mails: [{ subject: "*later mail first*" }, { text: "*one thing was missing*" }] }
  - name: still downloads 2.4.0 when 2.4.1 is only promised
    releases: *site
    mailboxes:
      announcements:
        - *release
        - |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: Forthcoming AI Factory release 2.4.1
          Date: Tue, 24 Nov 2026 08:00:00 +0000
          Message-ID: <m8@ai-factory.example>

          Version 2.4.1 will be made available on 1 December. It fixes a critical security issue.
    expect: { inOrder: ["bundles: fetch 2.4.0"] }
  - name: still downloads 2.4.0 when an advance notice links to a bundle that does not exist yet
    releases: *site
    http: [{ request: "GET *2.4.1.tar.gz", status: 404 }]
    mailboxes:
      announcements:
        - *release
        - |
          Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example
          List-Id: <ai-factory-announce.lists.ai-factory.example>
          From: release@ai-factory.example
          Subject: AI Factory 2.4.1 on 1 December

          https://downloads.ai-factory.example/releases/2.4.1/ai-factory-2.4.1.tar.gz
    expect: { effects: ["bundles: fetch 2.4.0", "bundles: deliver 2.4.0"] }
