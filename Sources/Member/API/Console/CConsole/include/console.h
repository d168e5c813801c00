#pragma once
#include <stddef.h>
#include <stdint.h>

/// The files of the console, which are part of the program: their names, media types and bytes.
struct console_file { const char *name; const char *type; const uint8_t *bytes; size_t count; };
size_t console_file_count(void);
struct console_file console_file_at(size_t place);
