#include "ccurl.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>

// The functions by name. Their types come from the header, so that a changed declaration does not compile.
#define FUNCTIONS(each)                                                                                                \
    each(curl_global_init) each(curl_easy_init) each(curl_easy_reset) each(curl_easy_cleanup) each(curl_easy_setopt)   \
    each(curl_easy_getinfo) each(curl_easy_strerror) each(curl_slist_append) each(curl_slist_free_all)                 \
    each(curl_easy_perform)

#define POINTER(name) __typeof__(&name) name##_;
static struct { FUNCTIONS(POINTER) } curl;

static pthread_once_t once = PTHREAD_ONCE_INIT;
static const char *failure = "libcurl.so.4 lacks a function";

static void load(void) {
#ifdef CCURL_IS_LINKED
#define LOAD(name) curl.name##_ = &name;
#else
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (!library) {
        failure = dlerror();
        return;
    }
#define LOAD(name)                                                                                                     \
    if (!(curl.name##_ = (__typeof__(&name))dlsym(library, #name))) return;
#endif
    FUNCTIONS(LOAD)
    failure = curl.curl_global_init_(CURL_GLOBAL_DEFAULT) == CURLE_OK ? NULL : "libcurl could not be started";
}

const char *ccurl_load(void) {
    pthread_once(&once, load);
    return failure;
}

CURL *ccurl_easy_init(void) { return curl.curl_easy_init_(); }
void ccurl_easy_reset(CURL *easy) { curl.curl_easy_reset_(easy); }
CURLcode ccurl_easy_perform(CURL *easy) { return curl.curl_easy_perform_(easy); }
void ccurl_easy_cleanup(CURL *easy) { curl.curl_easy_cleanup_(easy); }

CURLcode ccurl_set_number(CURL *easy, CURLoption option, long value) {
    return curl.curl_easy_setopt_(easy, option, value);
}
CURLcode ccurl_set_text(CURL *easy, CURLoption option, const char *value) {
    return curl.curl_easy_setopt_(easy, option, value);
}
CURLcode ccurl_set_pointer(CURL *easy, CURLoption option, const void *value) {
    return curl.curl_easy_setopt_(easy, option, value);
}
CURLcode ccurl_set_callback(
    CURL *easy, CURLoption option, size_t (*callback)(char *bytes, size_t size, size_t count, void *context)) {
    return curl.curl_easy_setopt_(easy, option, callback);
}

long ccurl_status(CURL *easy) {
    long status = 0;
    curl.curl_easy_getinfo_(easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}
const char *ccurl_text(CURLcode code) { return curl.curl_easy_strerror_(code); }
struct curl_slist *ccurl_list_append(struct curl_slist *list, const char *line) {
    return curl.curl_slist_append_(list, line);
}
void ccurl_list_free(struct curl_slist *list) { curl.curl_slist_free_all_(list); }
