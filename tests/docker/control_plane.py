"""What control_plane.sh needs: its programs, which docker/run.sh installs, and a certificate."""

import subprocess
from pathlib import Path

PROGRAMS = Path(__file__).resolve().parents[2] / "build/kubernetes"


def make_certificate(folder):
    """The API server and its administrator share api.crt and api.key."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/O=system:masters/CN=test",
                    "-addext", "subjectAltName=DNS:kubernetes.default.svc,IP:127.0.0.1", "-keyout", "api.key",
                    "-out", "api.crt"], cwd=folder, check=True, capture_output=True)
