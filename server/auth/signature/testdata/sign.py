"""Prints requests that botocore has signed with the older versions, one JSON object a line. Nothing is sent."""

import json
import sys
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.session

KEY, SECRET = sys.argv[1:]


class Captured(Exception):
    """Stops a client before it sends a request."""


def show(version: str, method: str, url: str, headers: dict[str, str], body: str = "", bucket: str = "") -> None:
    print(json.dumps({"Version": version, "Method": method, "URL": url, "Headers": headers, "Body": body, "Bucket": bucket}))


def text(value: str | bytes) -> str:
    return value.decode() if isinstance(value, bytes) else value


def sign_queries() -> None:
    signer = botocore.auth.SigV2Auth(botocore.credentials.Credentials(KEY, SECRET))
    awkward = {"Action": "Run", "a b~": "x y+z*~/=&%", "Empty": "", "Name.10": "\u00e9\u1234", "Name.2": "2", "\u00e9": "last", "zone": "z"}
    for url in ("https://ec2.example.org", "https://ec2.example.org:8773/services/Cloud/", "https://EC2.Example.org/a%20b", "https://[::1]:8773/"):
        for method, place in (("GET", "params"), ("POST", "data")):
            request = botocore.awsrequest.AWSRequest(method, url, **{place: dict(awkward)})
            signer.add_auth(request)
            prepared = request.prepare()
            show("v2", method, prepared.url, {}, text(prepared.body or ""))


def sign_s3(style: str) -> None:
    bucket = "sky" if style == "virtual" else ""
    config = botocore.config.Config(signature_version="s3", s3={"addressing_style": style})
    client = botocore.session.Session().create_client(
        "s3", "us-east-1", endpoint_url="https://s3.example.org", aws_access_key_id=KEY, aws_secret_access_key=SECRET, config=config
    )

    def capture(request: botocore.awsrequest.AWSPreparedRequest, **_: object) -> None:
        in_host = urllib.parse.urlsplit(request.url).netloc.startswith("sky.")
        headers = {name: text(value) for name, value in request.headers.items()}
        show("s3-v2", request.method, request.url, headers, bucket=bucket if in_host else "")
        raise Captured

    client.meta.events.register("before-send", capture)
    name = {"Bucket": "sky", "Key": "a b/\u00e9+~.txt"}
    calls = {
        "list_buckets": {},
        "list_objects": {"Bucket": "sky", "Prefix": "a b"},
        "list_objects_v2": {"Bucket": "sky", "Prefix": "a b", "ContinuationToken": "t/1"},
        "get_bucket_acl": {"Bucket": "sky"},
        "get_bucket_encryption": {"Bucket": "sky"},
        "delete_objects": {"Bucket": "sky", "Delete": {"Objects": [{"Key": "k"}]}},
        "create_multipart_upload": name,
        "get_object_tagging": {**name, "VersionId": "v/1"},
        "select_object_content": {**name, "Expression": "x", "ExpressionType": "SQL", "InputSerialization": {}, "OutputSerialization": {}},
        "get_object": {**name, "VersionId": "v/1", "ResponseContentDisposition": 'attachment; filename="a b"'},
        "put_object": {**name, "Body": b"x", "ContentType": "text/plain", "ACL": "private", "Metadata": {"b": "two  spaces", "a": "1"}},
        "upload_part": {**name, "Body": b"x", "UploadId": "u", "PartNumber": 2},
    }
    for call, arguments in calls.items():
        try:
            getattr(client, call)(**arguments)
        except Captured:
            pass
    show("s3-v2", "GET", client.generate_presigned_url("get_object", calls["get_object"]), {}, bucket=bucket)
    show("s3-v2", "GET", client.generate_presigned_url("list_objects_v2", calls["list_objects_v2"]), {}, bucket=bucket)
    url = client.generate_presigned_url("put_object", {**name, "ContentType": "text/plain", "ACL": "private"})
    show("s3-v2", "PUT", url, {"Content-Type": "text/plain"}, bucket=bucket)


def sign_subresources() -> None:
    """The client of botocore 1.29 signs "?acl" twice by mistake. Its signer alone gives the standard's form."""
    signer = botocore.auth.HmacV1Auth(botocore.credentials.Credentials(KEY, SECRET))
    for url in ("https://s3.example.org/sky/?acl", "https://s3.example.org/sky/k?versionId=&tagging&x=1"):
        request = botocore.awsrequest.AWSRequest("GET", url)
        signer.add_auth(request)
        show("s3-v2", "GET", url, dict(request.headers))


sign_queries()
sign_subresources()
sign_s3("path")
sign_s3("virtual")
