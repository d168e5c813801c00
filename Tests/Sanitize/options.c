// Linked into sanitized programs. Some tests start a program with an empty environment, where ASAN_OPTIONS and TSAN_OPTIONS would be lost.

// Reports go to files, so that one fails the run even if it comes from a process that the test was about to kill anyway.
#define COMMON "log_path=" REPORTS "/report:external_symbolizer_path=" SYMBOLIZER

// The programs exit without freeing their state, so there is no moment at which leaks could be counted.
const char *__asan_default_options(void) { return COMMON ":detect_leaks=0:quarantine_size_mb=64"; }

// Some threads run until the process exits, and are never joined.
const char *__tsan_default_options(void) { return COMMON ":report_thread_leaks=0:suppressions=" SUPPRESSIONS; }
