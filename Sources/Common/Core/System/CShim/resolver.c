#include "cshim.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

// The state is made anew for each question: /etc/resolv.conf may have changed, and no thread shares it.
int cshim_dns_query_services(const char *name, unsigned char *answer, int room, int *reason) {
    struct __res_state state;
    memset(&state, 0, sizeof state);
    if (res_ninit(&state) != 0) {
        *reason = NETDB_INTERNAL;
        return -1;
    }
    int count = res_nquery(&state, name, ns_c_in, ns_t_srv, answer, room);
    *reason = count < 0 ? state.res_h_errno : 0;
    res_nclose(&state);
    return count;
}

int cshim_dns_search_list(unsigned char *text, int room) {
    struct __res_state state;
    memset(&state, 0, sizeof state);
    if (res_ninit(&state) != 0) return 1;
    int used = 0;
    for (char **domain = state.dnsrch; *domain && used < room; domain++) used += snprintf((char *)text + used, room - used, "%s ", *domain);
    int dots = state.ndots;
    res_nclose(&state);
    return dots;
}

// A trailing dot would also turn the search list off, but glibc would then miss the name in /etc/hosts.
int cshim_getaddrinfo_as_written(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **list,
                                 int may_search) {
    // `_res` belongs to this thread. glibc does not reload /etc/resolv.conf while it is modified.
    if (res_init() != 0) return EAI_AGAIN;
    unsigned long options = _res.options;
    unsigned dots = _res.ndots;
    if (dots > 1) _res.ndots = 1;
    if (!may_search) _res.options &= ~(unsigned long)(RES_DNSRCH | RES_DEFNAMES);
    int code = getaddrinfo(name, port, hints, list);
    _res.options = options;
    _res.ndots = dots;
    return code;
}
