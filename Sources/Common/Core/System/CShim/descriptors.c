#include "cshim.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

union control {
  struct cmsghdr header;
  char bytes[CMSG_SPACE(sizeof(int) * CSHIM_MOST_DESCRIPTORS)];
};

int cshim_send_descriptors(int socket, const void *bytes, size_t length, const int *descriptors, int count) {
  if (count > CSHIM_MOST_DESCRIPTORS) return EMFILE;
  size_t size = sizeof(int) * count;
  union control control = {.bytes = {0}};
  control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(size), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  if (count > 0) memcpy(control.bytes + CMSG_LEN(0), descriptors, size);
  struct iovec part = {(void *)bytes, length};
  struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_SPACE(size)};
  return sendmsg(socket, &message, MSG_NOSIGNAL) < 0 ? errno : 0;
}

ssize_t cshim_receive_descriptors(int socket, void *bytes, size_t capacity, int *descriptors, int *count) {
  union control control;
  struct iovec part = {bytes, capacity};
  struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
  ssize_t length = recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  *count = 0;
  if (length < 0) return -1;
  if (message.msg_controllen > 0 && control.header.cmsg_type == SCM_RIGHTS) {
    *count = (int)((control.header.cmsg_len - CMSG_LEN(0)) / sizeof(int));
    memcpy(descriptors, control.bytes + CMSG_LEN(0), sizeof(int) * *count);
  }
  if (!(message.msg_flags & MSG_CTRUNC)) return length;
  while (*count > 0) close(descriptors[--*count]);
  errno = EMFILE;
  return -1;
}
