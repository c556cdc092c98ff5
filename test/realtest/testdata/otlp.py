"""The other side of a trace, built from OpenTelemetry's Python packages.

otlp.py collect ADDRESS FILE      receives OTLP over HTTP, and appends each span to FILE as a line of JSON
otlp.py call URL KEY BODY         posts BODY inside a span, and prints that span's trace ID and span ID
"""

import http.client
import http.server
import json
import sys
import urllib.parse

from opentelemetry import propagate
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.sdk.trace import TracerProvider


def format_value(value):
    if value.HasField("array_value"):
        return ",".join(map(format_value, value.array_value.values))
    return str(getattr(value, value.WhichOneof("value")))


class Collector(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def do_POST(self):
        assert self.path == "/v1/traces", self.path
        export = ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["Content-Length"])))
        with open(sys.argv[3], "a") as out:
            for service in export.resource_spans:
                for span in (span for scope in service.scope_spans for span in scope.spans):
                    attributes = {a.key: format_value(a.value) for a in [*service.resource.attributes, *span.attributes]}
                    ids = {"Trace": span.trace_id.hex(), "Parent": span.parent_span_id.hex()}
                    print(json.dumps({"Name": span.name, "Attributes": attributes, **ids}), file=out)
        self.do_GET()


def call(url, key, body):
    with TracerProvider().get_tracer("application").start_as_current_span("answer a question") as span:
        headers = {"Authorization": "Bearer " + key, "Content-Type": "application/json"}
        propagate.inject(headers)
        target = urllib.parse.urlsplit(url)
        connection = http.client.HTTPConnection(target.netloc)
        connection.request("POST", target.path, body, headers)
        connection.getresponse().read()
        print(f"{span.get_span_context().trace_id:032x} {span.get_span_context().span_id:016x}")


if sys.argv[1] == "collect":
    host, port = sys.argv[2].split(":")
    http.server.HTTPServer((host, int(port)), Collector).serve_forever()
else:
    call(*sys.argv[2:])
