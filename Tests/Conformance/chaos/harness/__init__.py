"""The parts of chaos.py. docs/internals/chaos.md describes how they work together."""
