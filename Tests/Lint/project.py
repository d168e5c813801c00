"""Checks the rules for the source tree that the compiler does not check.

Usage: /usr/bin/python3 Tests/Lint/project.py

Prints `path:line: what is wrong` for each finding and exits with status 1 if there is any. A finding about a whole file or folder has line 1.

A rule is a function named `check_...` in one of the modules below. It takes the tree and yields (path, line, message).
"""

import sys
from pathlib import Path

import assignment_rules
import boundary_rules
import code_rules
import doc_rules
import limit_rules
import memory_rules
import module_rules
import mutation_rules
import route_rules
import simulator_rules
import text_rules
import type_rules
from source_tree import MissingFile, Tree

RULE_MODULES = [
    assignment_rules, boundary_rules, code_rules, doc_rules, limit_rules, memory_rules, module_rules, mutation_rules, route_rules,
    simulator_rules, text_rules, type_rules]
RULES = [rule for module in RULE_MODULES for name, rule in vars(module).items() if name.startswith("check_")]


def findings(tree):
    for rule in RULES:
        try:
            yield from rule(tree)
        except MissingFile as error:
            yield str(error), 1, f"the file is missing, but {rule.__module__}.{rule.__name__} needs it"


def main():
    found = sorted(set(findings(Tree(Path(__file__).resolve().parents[2]))))
    for path, line, message in found:
        print(f"{path}:{line}: {message}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
