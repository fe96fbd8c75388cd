"""A mock of an identity provider, and of a schema registry that requires its token, a client certificate and two headers."""

import base64
import json
import os
import ssl
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, unquote_plus

GRANT = {"grant_type": "client_credentials", "scope": "read write"}
HEADERS = {"Authorization": "Bearer a.b.c", "target-sr-cluster": "lsrc-1", "x-team": "sales"}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path == "/token":
            login = base64.b64decode(self.headers["Authorization"].split()[1]).decode().split(":")
            allowed = list(map(unquote_plus, login)) == ["schemas", os.environ["SECRET"]] and dict(parse_qsl(body)) == GRANT
            response = {"access_token": "a.b.c", "expires_in": 60}
        else:
            allowed = self.connection.getpeercert() and all(self.headers[name] == value for name, value in HEADERS.items())
            response = {"id": 1}
        text = json.dumps(response if allowed else {}, indent=2).encode()
        self.send_response(200 if allowed else 401)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_PUT = do_POST


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("server.pem")
context.load_verify_locations("clients.pem")
context.verify_mode = ssl.CERT_OPTIONAL
server = HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
print("listening", flush=True)
server.serve_forever()
