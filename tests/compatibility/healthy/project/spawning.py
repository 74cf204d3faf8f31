"""A law whose module selects the start method of its child processes."""

import multiprocessing

from laws import Log

multiprocessing.set_start_method("spawn")


class Law(Log):
    pass
