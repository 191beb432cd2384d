"""The two errors of the package."""


class NotRun(Exception):
    """No silo has begun the call, so you may repeat it. It is also the connection error of the library in use."""


class SetupError(Exception):
    """An argument or an environment variable is wrong, or qvtctl is missing."""
