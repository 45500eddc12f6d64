"""Serves SMTP on three free ports of an IP address, until the standard input ends."""
import asyncio
import email
import email.policy
import json
import ssl
import subprocess
import sys

from aiosmtpd.smtp import SMTP, AuthResult

ip, user, password = sys.argv[1:]


class Mailbox:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if "." not in session.host_name and not session.host_name.startswith("["):
            return "504 Helo command rejected: need fully-qualified hostname"
        if not address.endswith("@example.net"):
            return "550 no mailbox " + address
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        body = mail.get_content().replace("\r\n", "\n")
        with open("mails", "a") as file:
            file.write(json.dumps({"To": envelope.rcpt_tos, "Headers": dict(mail), "Body": body}) + "\n")
        return "250 OK"


def check(server, session, envelope, mechanism, given):
    return AuthResult(success=(given.login.decode(), given.password.decode()) == (user, password), handled=False)


async def listen(tls=None, **options):
    server = await asyncio.get_running_loop().create_server(
        lambda: SMTP(Mailbox(), hostname="mail", authenticator=check, **options), ip, 0, ssl=tls)
    return "%s:%d" % server.sockets[0].getsockname()


async def main():
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out ca -subj /CN=mail -addext".split()
                   + ["subjectAltName=IP:" + ip], check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("ca", "key")
    print(json.dumps({
        "Plain": await listen(),
        "StartTLS": await listen(tls_context=tls, require_starttls=True, auth_required=True),
        "TLS": await listen(tls, auth_required=True, auth_require_tls=False),
        "CA": open("ca").read(),
    }), flush=True)
    await asyncio.to_thread(sys.stdin.read)


asyncio.run(main())
