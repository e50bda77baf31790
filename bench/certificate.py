"""Makes the certificate of a broker that is measured with TLS."""

import os
import subprocess


def make_certificates(directory: str) -> None:
    """Writes the authority ca.crt, and server.crt with server.key for the address 127.0.0.1."""
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
    with open(os.path.join(directory, "names"), "w", encoding="ascii") as file:
        file.write("subjectAltName=IP:127.0.0.1\nbasicConstraints=CA:FALSE\n")
    for words in (
            ("req", "-x509", *key, "-keyout", "ca.key", "-out", "ca.crt", "-days", "2", "-subj",
             "/CN=bench"),
            ("req", "-new", *key, "-keyout", "server.key", "-out", "server.csr", "-subj",
             "/CN=server"),
            ("x509", "-req", "-in", "server.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-days", "2",
             "-set_serial", "2", "-extfile", "names", "-out", "server.crt")):
        subprocess.run(["openssl", *words], cwd=directory, check=True, capture_output=True)
