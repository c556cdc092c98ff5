"""Serves the part of ClickHouse's HTTP interface that Andon uses, on the embedded engine of chdb-core.

The engine parses the SQL, the parameters and the rows, and enforces the grants. This file follows the page "HTTP
interface" of ClickHouse's documentation for the rest: options, external data, buffering and exceptions. The engine
checks no passwords, so all users have the one on the first line of stdin. The adapter prints its port, and ends
when stdin closes.
"""

import base64
import os
import re
import secrets
import shutil
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb import _chdb

CONFIG = """<clickhouse>
  <access_control_improvements>
    <allow_impersonate_user>1</allow_impersonate_user>
    <select_from_system_db_requires_grant>1</select_from_system_db_requires_grant>
  </access_control_improvements>
  <access_control_path>{folder}/access</access_control_path>
  <users_config>{folder}/config.xml</users_config>
  <user_directories><users_xml><path>{folder}/config.xml</path></users_xml><memory/></user_directories>
  <profiles><default/></profiles>
  <users><default><password/><profile>default</profile><access_management>1</access_management></default></users>
  <backups><allowed_path>{folder}/backups</allowed_path></backups>
</clickhouse>"""

MAX_URL = 1 << 20
BUFFER_SIZE = 1 << 20  # Status 200 is sent once a result exceeds this size.
STATUS_BY_CODE = {60: 404, 62: 400, 81: 404, 159: 408, 497: 403, 516: 403}


def quote(text, mark):
    """Returns text as a string or an identifier of SQL."""
    return mark + text.replace("\\", "\\\\").replace(mark, "\\" + mark) + mark


def escape_binary(value):
    """Escapes the bytes of a parameter that are not UTF-8, because the Python binding accepts only text."""
    return value.encode("utf-8", "surrogateescape").decode("utf-8", "backslashreplace")


def check(result):
    """Raises the error of a result."""
    if result.has_error():
        raise RuntimeError(result.error_message())
    return result


def insert_rows(session, statement, data_format, rows):
    """Runs an INSERT with data."""
    insert = session.send_insert(statement, data_format)
    if rows:
        session.insert_append(insert, rows)
    check(session.insert_done(insert))


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle_one_request(self):
        """Replaces the standard method, which accepts only URLs of 64 KiB."""
        self.close_connection = True
        try:
            self.raw_requestline = self.rfile.readline(MAX_URL + 32)
            if self.raw_requestline and self.parse_request():
                self.answer(self.read_body())
        except ConnectionError:
            self.close_connection = True

    def read_exactly(self, size):
        data = self.rfile.read(size)
        if len(data) < size:
            raise ConnectionError("the request was cut off")
        return data

    def read_body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.read_exactly(int(self.headers.get("Content-Length", 0)))
        chunks = []
        while not chunks or chunks[-1]:
            size = int(self.rfile.readline() or b"0", 16)
            chunks.append(self.read_exactly(size + 2)[:-2])
        return b"".join(chunks)

    def answer(self, body):
        self.tag = secrets.token_hex(8)
        self.started = False
        session = _chdb.connect(self.server.engine_path)
        try:
            self.send_result(self.run_statement(session, body))
        except RuntimeError as error:
            self.send_exception(str(error))
        except UnicodeDecodeError as error:  # The engine's message quotes binary data.
            self.send_exception(error.object.decode("utf-8", "replace"))
        finally:
            session.close(True)

    def authenticate(self):
        credentials = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic "))
        user, _, password = credentials.decode().partition(":")
        if password != self.server.password:
            raise RuntimeError(f"Code: 516. DB::Exception: {user}: Authentication failed. (AUTHENTICATION_FAILED)")
        return user

    def load_tables(self, session, options, body):
        """Turns each file of a form into a temporary table."""
        boundary = b"\r\n--" + self.headers.get_boundary().encode()
        for part in (b"\r\n" + body).split(boundary)[1:-1]:
            head, _, rows = part.partition(b"\r\n\r\n")
            name = re.search(r' name="(\w+)"', head.decode())[1]
            session.query(f"CREATE TEMPORARY TABLE {name} ({options.pop(name + '_structure')}) ENGINE = Memory")
            insert_rows(session, f"INSERT INTO {name}", options.pop(name + "_format"), rows)

    def run_statement(self, session, body):
        """Yields the blocks of the result."""
        user = self.authenticate()
        options = dict(parse_qsl(urlsplit(self.path).query, keep_blank_values=True, errors="surrogateescape"))
        if self.headers.get_content_type() == "multipart/form-data":
            self.load_tables(session, options, body)
            # A server takes every such name for a table's description, even that of a parameter or a setting.
            for name in list(options):
                if name.endswith(("_format", "_types", "_structure")) and name != "default_format":
                    del options[name]
        statement = options.pop("query", None) or body.decode()
        result_format = options.pop("default_format", "TabSeparated")
        buffered = options.pop("wait_end_of_query", "0") == "1"
        names = [name for name in options if name.startswith("param_")]
        params = {name.removeprefix("param_"): escape_binary(options.pop(name)) for name in names}

        session.query("USE " + quote(options.pop("database", "default"), "`"))
        if user != "default":
            session.query("EXECUTE AS " + quote(user, "`"))
        if options:  # All other options are settings, and an unknown one is an error.
            session.query("SET " + ", ".join(name + " = " + quote(value, "'") for name, value in options.items()))

        insert = re.fullmatch(r"(\s*INSERT\b.*) FORMAT (\w+)", statement, re.S)
        if insert:
            insert_rows(session, insert[1], insert[2], body)
        elif buffered or not re.match(r"[\s(]*(SELECT|WITH)\b", statement, re.I):
            yield check(session.query(statement, result_format, params=params)).bytes()
        else:
            stream = check(session.send_query(statement, result_format, params=params))
            while (block := session.streaming_fetch_result(stream)) is not None and check(block).size():
                yield block.bytes()

    def start_response(self, status, code=None):
        self.started = True
        self.send_response_only(status)
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("X-ClickHouse-Exception-Tag", self.tag)
        if code:
            self.send_header("X-ClickHouse-Exception-Code", code)
        self.end_headers()

    def send_chunk(self, data):
        """Sends a part of the body. An empty part ends it."""
        if not self.started:
            self.start_response(200)
        self.wfile.write(b"%x\r\n%b\r\n" % (len(data), data))

    def send_result(self, blocks):
        pending = bytearray()
        for block in blocks:
            pending += block
            if len(pending) > BUFFER_SIZE:
                self.send_chunk(pending)
                pending.clear()
        if pending:
            self.send_chunk(pending)
        self.send_chunk(b"")

    def send_exception(self, text):
        message = text.encode()[:15000] + b"\n"
        if self.started:
            tag = self.tag.encode()
            self.send_chunk(b"\r\n__exception__\r\n%b\r\n%b%d %b\r\n__exception__\r\n" % (tag, message, len(message), tag))
            self.close_connection = True  # The last chunk is left out, so that every client notices the failure.
            return
        match = re.search(r"Code: (\d+)", text)
        code = int(match[1]) if match else 1002
        self.start_response(STATUS_BY_CODE.get(code, 500), code)
        self.send_chunk(message)
        self.send_chunk(b"")


class Server(ThreadingHTTPServer):
    request_queue_size = 128


def main():
    server = Server(("127.0.0.1", 0), Handler)
    server.password = sys.stdin.readline().strip()
    folder = tempfile.mkdtemp(prefix="andon-clickhouse-")
    try:
        with open(folder + "/config.xml", "w") as config:
            config.write(CONFIG.format(folder=folder))
        server.engine_path = f"{folder}/data?config-file={folder}/config.xml"
        server.engine = _chdb.connect(server.engine_path)  # The engine runs while it has a session.
        threading.Thread(target=server.serve_forever, daemon=True).start()
        print(server.server_port, flush=True)
        sys.stdin.read()
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    os._exit(0)  # A normal exit would wait for running statements.


main()
