"""files.py N uses the typed calls and file transfers of this release's Python client. N differs from run to run."""

import os
import sys

import acquired

tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
with open("rosa.key") as file:
    rosa = acquired.Client(access_key=tuple(file.read().strip().split(":", 1)), **tls)

path = "/drive/star/data/python-%s.txt" % sys.argv[1]
print("uploaded", *rosa.upload("job.sh", path))
saved, = rosa.download(path, "downloaded")
with open("job.sh") as file:
    print("same content", saved.read_text() == file.read())
print("size", rosa.drive.stat(path=path).size)
print("inputs", *(file.path for file in rosa.drive.iter_list(path="/drive/star/data/inputs", limit=1)))
print("jobs", len(list(rosa.job.iter_list(project="/project/star"))))
