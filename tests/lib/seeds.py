"""seeds.py - the seed of a test run, KVTEST_SEED. Importing this module seeds `random`."""
import os
import random
import sys

SEED = int(os.environ.get("KVTEST_SEED", "1"))
TEXT = " ".join([str(SEED), os.path.basename(sys.argv[0]), *sys.argv[1:]])  # differs by test

random.seed(TEXT)


def generator():
    """A generator that other threads do not draw from."""
    return random.Random(random.random())
