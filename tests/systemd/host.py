"""A Debian with a real systemd, which QEMU emulates without KVM. make_image.sh makes its disk.

The guest's ports are on the loopback of the caller, who must have a network namespace of its own. The guest can reach nothing.
"""

import subprocess
import time

import harness

SSH_PORT, SITE_PORT = 2222, 8000
# On a busy machine, a boot in emulation takes minutes.
PATIENCE_S = 400
# Without tsc=reliable, a guest that lacks processor time changes to a clock that is slow to read.
KERNEL_FLAGS = "root=/dev/vda rw console=ttyS0 loglevel=4 tsc=reliable mitigations=off norandmaps nowatchdog"


class Host:
    def __init__(self, image, folder, console):
        """The host changes only a copy of the disk, in `folder`. It appends what its console shows to the file `console`."""
        self.image, self.folder, self.console = image, folder, console
        self.qemu = None
        subprocess.run(["cp", "--sparse=always", image / "disk", folder], check=True)

    def boot(self):
        forwards = f"hostfwd=tcp:127.0.0.1:{SSH_PORT}-:22,hostfwd=tcp:127.0.0.1:{SITE_PORT}-:{SITE_PORT}"
        with self.console.open("a") as console:
            self.qemu = subprocess.Popen([
                "setpriv", "--pdeathsig", "KILL",
                "qemu-system-x86_64", "-accel", "tcg", "-m", "1G", "-nodefaults", "-no-reboot",
                "-display", "none", "-serial", "stdio", "-device", "virtio-rng",
                "-kernel", self.image / "vmlinuz", "-initrd", self.image / "initrd.img", "-append", KERNEL_FLAGS,
                "-drive", f"file={self.folder}/disk,format=raw,if=virtio",
                "-nic", f"user,model=virtio,restrict=on,{forwards}",
            ], stdin=subprocess.DEVNULL, stdout=console)

        harness.until(self.has_booted, PATIENCE_S, "the boot")

    def has_booted(self):
        assert self.qemu.poll() is None, f"QEMU has ended, see {self.console}"
        return self.attempt("systemctl is-system-running --wait").stdout.strip() in ("running", "degraded")

    def reboot(self, shutdown_limit_s):
        """Returns the seconds that the shutdown took. QEMU ends when the guest resets."""
        began = time.monotonic()
        self.attempt("systemctl reboot")  # the shutdown may close the connection before the answer
        try:
            self.qemu.wait(began + shutdown_limit_s - time.monotonic())
        except subprocess.TimeoutExpired:
            raise AssertionError(f"the shutdown takes more than {shutdown_limit_s} s, see {self.console}") from None
        shutdown_s = time.monotonic() - began

        self.boot()
        return shutdown_s

    def cut_power(self):
        """The guest loses all that its kernel has not written to the disk."""
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()

    def attempt(self, command, **stdin):
        """Runs a command in root's shell. All commands share one connection, because a login is slow in emulation."""
        options = ["BatchMode=yes", "IdentitiesOnly=yes", "LogLevel=ERROR", "ConnectTimeout=15",
                   "StrictHostKeyChecking=accept-new", f"UserKnownHostsFile={self.folder}/known_hosts",
                   "ControlMaster=auto", "ControlPersist=yes", f"ControlPath={self.folder}/ssh"]
        ssh = ["ssh", "-F", "none", "-i", self.image / "key", "-p", str(SSH_PORT), *(f"-o{option}" for option in options)]
        return subprocess.run([*ssh, "root@127.0.0.1", f"set -e\n{command}"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=PATIENCE_S, **(stdin or {"input": ""}))

    def run(self, command, exit_code=0, **stdin):
        """Returns all that the command has printed."""
        done = self.attempt(command, **stdin)
        assert done.returncode == exit_code, f"`{command}` ended with {done.returncode}:\n{done.stdout}"
        return done.stdout.strip()

    def write(self, path, text, mode="644"):
        self.run(f"install -D -m {mode} /dev/stdin {path}", input=text)

    def install(self, packages):
        for package in packages:
            with package.open("rb") as file:
                self.run(f"cat >/tmp/{package.name}", stdin=file)
        self.run("apt-get install -y /tmp/*.deb")
