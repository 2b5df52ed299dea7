"""An HTTP gateway in front of an S3 service, which fails on request.

Usage: faulty_gateway.py PORT S3_PORT DIRECTORY

Each line of DIRECTORY/BUCKET.faults has the name of a fault and a regular expression. The first line whose
expression matches "METHOD URL" decides what happens to a request for that bucket:

    deny         it gets 403, as from a key that lacks the permission
    lose         the service handles it, but the response is lost; this removes the line
    no-condition it gets 404 if it has the header If-None-Match

Requests are logged in DIRECTORY/BUCKET.requests.
"""

import http.client
import http.server
import pathlib
import re
import sys
import threading

PORT, S3_PORT, DIRECTORY = int(sys.argv[1]), int(sys.argv[2]), pathlib.Path(sys.argv[3])
files_lock = threading.Lock()


def take_fault(bucket: str, request: str) -> str:
    path = DIRECTORY / f"{bucket}.faults"
    with files_lock:
        lines = path.read_text().splitlines(keepends=True) if path.exists() else []
        for line in lines:
            fault, pattern = line.strip().split(" ", 1)
            if not re.search(pattern, request):
                continue
            if fault == "lose":
                lines.remove(line)
                path.write_text("".join(lines))
            return fault
    return ""


class Gateway(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle_request(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        bucket = re.split("[/?]", self.path)[1]
        request = f"{self.command} {self.path}"
        with files_lock, open(DIRECTORY / f"{bucket}.requests", "a") as log:
            print(request, file=log)
        fault = take_fault(bucket, request)
        if fault == "deny":
            self.refuse(403, "AccessDenied")
        elif fault == "no-condition" and "If-None-Match" in self.headers:
            self.refuse(404, "NoSuchKey")
        else:
            self.forward(body, loses_response=fault == "lose")

    do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = handle_request

    def forward(self, body: bytes, loses_response: bool) -> None:
        # The Host header stays, because it is signed.
        headers = {name: value for name, value in self.headers.items() if name != "Expect"}
        service = http.client.HTTPConnection("127.0.0.1", S3_PORT)
        service.request(self.command, self.path, body, headers)
        response = service.getresponse()
        content = response.read()
        service.close()
        if loses_response:
            self.close_connection = True
            return
        kept = {name: value for name, value in response.getheaders() if name not in ("Connection", "Transfer-Encoding")}
        self.respond(response.status, kept, content)

    def refuse(self, status: int, code: str) -> None:
        content = f"<Error><Code>{code}</Code><Message>{code}</Message></Error>"
        self.respond(status, {"Content-Type": "application/xml"}, content.encode())

    def respond(self, status: int, headers: dict[str, str], content: bytes) -> None:
        self.send_response_only(status)
        headers.setdefault("Content-Length", str(len(content)))
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


Server(("127.0.0.1", PORT), Gateway).serve_forever()
