#include <sys/types.h>
#include <arpa/nameser.h>
