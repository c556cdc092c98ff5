"""A mail server that requires XOAUTH2, and confirms each mail only after 20 seconds. Usage: slow_smtp.py PORT TOKEN"""
import asyncio
import sys
import threading

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

port, token = int(sys.argv[1]), sys.argv[2]


class Handler:
    async def auth_XOAUTH2(self, server, args):
        answer = await server.challenge_auth("")  # A long token does not fit on the line of the command.
        return AuthResult(success=answer == f"user=andon@acme.example\1auth=Bearer {token}\1\1".encode(), handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("full@"):
            return "552 5.2.2 The mailbox is full"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        print("received a mail", flush=True)
        await asyncio.sleep(20)
        return "250 OK"


Controller(Handler(), hostname="127.0.0.1", port=port, auth_required=True, auth_require_tls=False, ready_timeout=60).start()
print("listening", flush=True)
threading.Event().wait()
