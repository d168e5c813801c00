"""The rows of width.py."""
