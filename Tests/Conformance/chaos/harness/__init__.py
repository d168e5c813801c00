"""The parts of chaos.py. docs/chaos.md describes how they work together."""
