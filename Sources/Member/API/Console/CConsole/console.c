#include "console.h"

// `#embed` makes the files part of the program when it is compiled: no step of the build writes them into code.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const uint8_t index_html[] = {
#embed "../Web/index.html"
};
static const uint8_t console_css[] = {
#embed "../Web/console.css"
};
static const uint8_t icon_svg[] = {
#embed "../Web/icon.svg"
};
static const uint8_t console_js[] = {
#embed "../Web/console.js"
};
static const uint8_t api_js[] = {
#embed "../Web/api.js"
};
static const uint8_t text_js[] = {
#embed "../Web/text.js"
};
static const uint8_t overview_js[] = {
#embed "../Web/overview.js"
};
static const uint8_t plots_js[] = {
#embed "../Web/plots.js"
};
static const uint8_t keys_js[] = {
#embed "../Web/keys.js"
};
static const uint8_t leases_js[] = {
#embed "../Web/leases.js"
};
static const uint8_t entries_js[] = {
#embed "../Web/entries.js"
};
static const uint8_t deleted_js[] = {
#embed "../Web/deleted.js"
};
static const uint8_t locks_js[] = {
#embed "../Web/locks.js"
};
static const uint8_t events_js[] = {
#embed "../Web/events.js"
};
static const uint8_t tenants_js[] = {
#embed "../Web/tenants.js"
};
static const uint8_t proxy_js[] = {
#embed "../Web/proxy.js"
};

#define SCRIPT "text/javascript; charset=utf-8"
static const struct console_file files[] = {
  {"index.html", "text/html; charset=utf-8", index_html, sizeof index_html},
  {"console.css", "text/css; charset=utf-8", console_css, sizeof console_css},
  {"icon.svg", "image/svg+xml", icon_svg, sizeof icon_svg},
  {"console.js", SCRIPT, console_js, sizeof console_js},
  {"api.js", SCRIPT, api_js, sizeof api_js},
  {"text.js", SCRIPT, text_js, sizeof text_js},
  {"overview.js", SCRIPT, overview_js, sizeof overview_js},
  {"plots.js", SCRIPT, plots_js, sizeof plots_js},
  {"keys.js", SCRIPT, keys_js, sizeof keys_js},
  {"leases.js", SCRIPT, leases_js, sizeof leases_js},
  {"entries.js", SCRIPT, entries_js, sizeof entries_js},
  {"deleted.js", SCRIPT, deleted_js, sizeof deleted_js},
  {"locks.js", SCRIPT, locks_js, sizeof locks_js},
  {"events.js", SCRIPT, events_js, sizeof events_js},
  {"tenants.js", SCRIPT, tenants_js, sizeof tenants_js},
  {"proxy.js", SCRIPT, proxy_js, sizeof proxy_js},
};

size_t console_file_count(void) { return sizeof files / sizeof files[0]; }
struct console_file console_file_at(size_t place) { return files[place]; }
