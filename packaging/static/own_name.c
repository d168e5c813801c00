// Linked only into the static programs, which cannot load nss-myhostname. If the host uses that module, they resolve its main names
// themselves: the machine's own name, and localhost.

#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

int __real_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **list);

/// nss-resolve supplies the same names.
static int host_has_module(void) {
  FILE *file = fopen("/etc/nsswitch.conf", "re");
  if (!file) return 0;
  char line[1024];
  int found = 0;
  while (fgets(line, sizeof line, file)) {
    line[strcspn(line, "#")] = 0;
    if (strncmp(line + strspn(line, " \t"), "hosts:", 6) == 0) found = strstr(line, "myhostname") || strstr(line, "resolve");
  }
  fclose(file);
  return found;
}

/// Whether the name is `base` or, with `allows_labels`, below it. It may end with a dot.
static int matches(const char *name, const char *base, int allows_labels) {
  size_t length = strlen(name), wanted = strlen(base);
  if (length > 0 && name[length - 1] == '.') length--;
  if (length < wanted || strncasecmp(name + length - wanted, base, wanted) != 0) return 0;
  return length == wanted || (allows_labels && name[length - wanted - 1] == '.');
}

/// Returns the new end of the list. glibc frees the entries of a list one by one, so lists can be joined.
static struct addrinfo **append(const char *address, const char *port, const struct addrinfo *hints, struct addrinfo **end) {
  if (__real_getaddrinfo(address, port, hints, end) != 0) *end = NULL;
  while (*end) end = &(*end)->ai_next;
  return end;
}

static void add_interfaces(const char *port, const struct addrinfo *hints, struct addrinfo **end) {
  struct ifaddrs *all;
  if (getifaddrs(&all) != 0) return;
  for (struct ifaddrs *each = all; each; each = each->ifa_next) {
    struct sockaddr *address = each->ifa_addr;
    if (!address || (each->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) continue;
    int is_v6 = address->sa_family == AF_INET6;
    if (is_v6 ? IN6_IS_ADDR_LINKLOCAL(&((struct sockaddr_in6 *)address)->sin6_addr) : address->sa_family != AF_INET) continue;
    char text[NI_MAXHOST];
    socklen_t size = is_v6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    if (getnameinfo(address, size, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0) end = append(text, port, hints, end);
  }
  freeifaddrs(all);
}

int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **list) {
  int code = __real_getaddrinfo(name, port, hints, list);
  if (code == 0 || !name || (hints && hints->ai_flags & AI_NUMERICHOST)) return code;
  char own[HOST_NAME_MAX + 1] = "";
  int is_own = gethostname(own, HOST_NAME_MAX) == 0 && matches(name, own, 0);
  int is_local = matches(name, "localhost", 1) || matches(name, "localhost.localdomain", 1);
  if (!(is_own || is_local) || !host_has_module()) return code;
  *list = NULL;
  if (!is_local) add_interfaces(port, hints, list);
  if (!*list) append("::1", port, hints, append(is_local ? "127.0.0.1" : "127.0.0.2", port, hints, list));
  return *list ? 0 : code;
}
