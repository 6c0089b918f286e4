// Lets Debian 12's booth start on newer kernels. They append NLMSG_DONE to the list of addresses, but booth waits for it
// in a datagram of its own. Preloaded by booth.sh, this repeats that message.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t recvmsg(int socket, struct msghdr *message, int flags) {
    int domain = 0;
    socklen_t size = sizeof domain;
    char program[16] = "";
    prctl(PR_GET_NAME, program);
    if (strncmp(program, "booth", 5) == 0)
        getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &domain, &size);
    if (domain != AF_NETLINK)
        return syscall(SYS_recvmsg, socket, message, flags);
    // The kernel has the next part of a list ready at once, so an empty queue is its end.
    ssize_t length = syscall(SYS_recvmsg, socket, message, flags | MSG_DONTWAIT);
    if (length >= 0 || errno != EAGAIN)
        return length;
    struct nlmsghdr done = {.nlmsg_len = sizeof done, .nlmsg_type = NLMSG_DONE};
    memcpy(message->msg_iov[0].iov_base, &done, sizeof done);
    return sizeof done;
}
