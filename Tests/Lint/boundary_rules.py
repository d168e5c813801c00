"""Servers reach the operating system only through interfaces that the simulator implements. See ARCHITECTURE.md."""

import re

from code_rules import server_sources
from source_tree import code

# A call of a C function, as opposed to a method or a declaration with the same name.
CALL = r"(?<![\w.])(?<!func )(?:Glibc\.)?(?:%s)\("

DIRECT_USES = [
    (CALL % "clock_gettime|gettimeofday|cshim_monotonic_now|cshim_realtime_now", "read the clock through `System`"),
    (CALL % "pthread_create|pthread_cond_wait|pthread_cond_timedwait|nanosleep|usleep|sem_wait", "use `Thread`, `Mailbox` or `System.sleep`"),
    (r"SystemRandomNumberGenerator|RAND_bytes|(?<!System)\.(?:random|randomElement|shuffled|shuffle)\((?!.*using:)",
     "use `System.random`, a `SeededRandom` or `secureRandomBytes`"),
    (CALL % "getaddrinfo|getnameinfo|accept4|cshim_accept|setsockopt|getsockopt|eventfd|cshim_dns_\\w+" + r"|\bsocket\(AF_", "use `Network`"),
    (CALL % "gethostname", "use `System.current.hostName`"),
    (r"\bSystemDisk\(\)", "use `localDisk`"),
    (r"nonisolated\(unsafe\)(?: static)? var|^(?:\w+ )?let \w+.*\b(?:Mutex|Atomic)\b|static let \w+.*\b(?:Mutex|Atomic)\b|static let shared\b",
     "all servers in the simulator would share this state: use `PerProcess`"),
]

# Files and folders below Sources that may do any of the above, by the reason.
EXEMPT = {
    "the Linux implementation of the interfaces": [
        "Common/Core/Platform/LinuxSystem.swift", "Common/Core/Platform/PosixThread.swift", "Common/Core/Platform/System.swift",
        "Common/Network/Event/Linux/", "Common/Network/Event/Descriptors.swift", "Common/Network/TLS/SecureRandom.swift",
        "Common/Config/ConfigInput+Process.swift", "Member/Storage/Disk/Disk.swift"],
    "libraries that the simulator does not run": [
        "Member/Storage/LMDB/", "Common/Network/Fetch/", "Common/Network/TLS/CiphertextPipe.swift", "Discovery/DNS/DNSResolver.swift"],
    "the real process: its log, its crashes, its children, and what it passes to the next program": [
        "Common/Observability/Process/LogRelay.swift", "Common/Core/Runtime/Invariant.swift", "Common/Core/Base/Aging.swift",
        "Common/Core/Platform/PipedFiles.swift", "Common/Network/Event/ListeningSockets.swift", "Common/Lifecycle/",
        "Common/Network/Event/Children/"],
}


def check_system_boundary(tree):
    exempt = tuple("Sources/" + path for paths in EXEMPT.values() for path in paths)
    for path in exempt:
        if not tree.below(path):
            yield "Tests/Lint/boundary_rules.py", 1, f"{path} is exempt, but does not exist"
    for file in server_sources(tree):
        if file.is_generated or file.path.startswith(exempt):
            continue
        for pattern, advice in DIRECT_USES:
            for match in re.finditer(pattern, file.text, re.MULTILINE):
                number = file.line_at(match.start())
                if match[0] in code(file.lines[number - 1]):
                    yield file.path, number, f"bypasses the simulator: {advice}"
