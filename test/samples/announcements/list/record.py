#!/usr/bin/python3
"""Recorder of mailman/: what three subscribers of a real Mailman 3 receive for the mails in posted/.

One gets single mails, one MIME digests and one plain digests. Needs Debian's package mailman3 (recorded with 3.3.8).
Names, keys and versions in the posts are made up.
"""
import socket
import tempfile
from pathlib import Path

from aiosmtpd.controller import Controller
from mailman.core.initialize import initialize

HERE = Path(__file__).resolve().parent
received = {}


class Subscribers:
    async def handle_DATA(self, server, session, envelope):
        for address in envelope.rcpt_tos:
            received[address.split('@')[0]] = envelope.content
        return '250 OK'


def record():
    from mailman.app.digests import maybe_send_digest_now
    from mailman.app.inject import inject_text
    from mailman.app.lifecycle import create_list
    from mailman.app.membership import add_member
    from mailman.config import config
    from mailman.interfaces.domain import IDomainManager
    from mailman.interfaces.member import DeliveryMode
    from mailman.interfaces.subscriptions import RequestRecord
    from mailman.utilities.modules import find_name
    from zope.component import getUtility

    def run_queues():
        config.db.commit()
        for name in 'in', 'pipeline', 'digest', 'virgin', 'out':
            find_name(getattr(config, f'runner.{name}')['class'])(name)._one_iteration()

    getUtility(IDomainManager).add('lists.lab.example')
    announce = create_list('ai-factory-announce@lists.lab.example')
    announce.accept_these_nonmembers = ['release@lab.example']
    announce.digest_size_threshold = 1000
    for mode in 'regular', 'mime_digests', 'plaintext_digests':
        add_member(announce, RequestRecord(f'{mode}@site.example', '', DeliveryMode[mode]))
    out = HERE / 'mailman'
    out.mkdir(exist_ok=True)
    run_queues()
    (out / 'welcome.eml').write_bytes(received.pop('regular'))
    for post in sorted(HERE.glob('posted/[a-m]*.eml')):
        # The first line is the List-Id, which the list adds itself.
        inject_text(announce, post.read_text().split('\n', 1)[1])
        run_queues()
        (out / post.name).write_bytes(received.pop('regular'))
    maybe_send_digest_now(announce, force=True)
    run_queues()
    (out / 'digest-mime.eml').write_bytes(received['mime_digests'])
    (out / 'digest-plain.eml').write_bytes(received['plaintext_digests'])


with socket.create_server(('127.0.0.1', 0)) as probe:
    port = probe.getsockname()[1]
smtp = Controller(Subscribers(), hostname='127.0.0.1', port=port)
smtp.start()
socket.getfqdn = lambda name='': 'lists.lab.example'  # keeps this machine's name out of Message-IDs
with tempfile.TemporaryDirectory() as folder:
    settings = Path(folder, 'mailman.cfg')
    settings.write_text(f"""[mailman]
layout: here
[paths.here]
var_dir: {folder}
[mta]
incoming: mailman.mta.null.NullMTA
smtp_host: 127.0.0.1
smtp_port: {port}
""")
    initialize(str(settings))
    record()
smtp.stop()
