// Preloaded into a server, this sends its SRV queries to 127.0.0.1:$DNS_PORT. resolv.conf cannot name a port, and port 53 needs root.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <resolv.h>
#include <stdlib.h>

int res_ninit(res_state state) {
    int (*original)(res_state) = dlsym(RTLD_NEXT, "__res_ninit");
    int result = original(state);
    state->nscount = 1;
    state->nsaddr_list[0] = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(atoi(getenv("DNS_PORT"))), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    return result;
}
