"""QEMU's STM32F405 behind a pty, over a cable that a test can disturb."""

import os
import select
import shutil
import socket
import subprocess
import threading
import tty
from importlib.util import find_spec

import pytest

from module_agent.step.serial_chip.packets import Decoder, encode

needs_qemu = pytest.mark.skipif(
    not (shutil.which("qemu-system-arm") and find_spec("serial")),
    reason="needs qemu-system-arm and the extra [serial]",
)


class Cable:
    """`to_chip` and `to_host` turn each packet into the bytes that arrive."""

    def __init__(self, elf, port):
        self.port, self.to_chip, self.to_host = port, encode, encode
        self.requests = 0
        self._chip, far_end = socket.socketpair()
        command = ["qemu-system-arm", "-M", "netduinoplus2", "-nodefaults", "-display", "none"]
        command += ["-chardev", f"socket,id=uart,fd={far_end.fileno()}", "-serial", "chardev:uart"]
        with far_end:
            self._qemu = subprocess.Popen([*command, "-kernel", elf], pass_fds=[far_end.fileno()])
        self._decoders = Decoder(), Decoder()
        self._chip.recv(1)  # The chip has booted.
        self.connect()

    def connect(self):
        self._host, self._device = os.openpty()
        tty.setraw(self._device)
        self.port.symlink_to(os.ttyname(self._device))
        self._connected = True
        self._thread = threading.Thread(target=self._relay)
        self._thread.start()

    def pull(self):
        """Remove the device, as unplugging a USB adapter does."""
        self._connected = False
        self._thread.join()
        self.port.unlink()
        os.close(self._host)
        os.close(self._device)

    def close(self):
        if self._connected:
            self.pull()
        self._qemu.kill()
        self._qemu.wait()
        self._chip.close()

    def _relay(self):
        while self._connected:
            ready = select.select([self._host, self._chip], [], [], 0.02)[0]
            if self._host in ready:
                for packet in self._decoders[0].feed(os.read(self._host, 4096)):
                    self.requests += 1
                    self._chip.sendall(self.to_chip(packet))
            if self._chip in ready:
                for packet in self._decoders[1].feed(self._chip.recv(4096)):
                    os.write(self._host, self.to_host(packet))
