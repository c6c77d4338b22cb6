/* What UNIX sockets hold beside octets: descriptors, senders, connections. And POSIX message queues. */
#include "shares.h"

#include <mqueue.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>

static const struct sockaddr_un box_name = {AF_UNIX, "box"}, sender_name = {AF_UNIX, "sender"};

static void send_with(int socket, const char *text, int fd)
{
    union {
        char room[CMSG_SPACE(sizeof fd)];
        struct cmsghdr head;
    } control = {.head = {CMSG_LEN(sizeof fd), SOL_SOCKET, SCM_RIGHTS}};
    struct iovec part = {(void *)text, strlen(text)};
    struct msghdr message = {NULL, 0, &part, 1, &control, sizeof control, 0};
    memcpy(CMSG_DATA(&control.head), &fd, sizeof fd);
    MUST(sendmsg(socket, &message, 0) == (ssize_t)part.iov_len);
}

/* Reads just this text; the first number of what came with it, or -1. */
static int receive(int socket, const char *text)
{
    char found[64] = "";
    int number = -1;
    struct cmsghdr control[4];
    struct iovec part = {found, strlen(text)};
    struct msghdr message = {NULL, 0, &part, 1, control, sizeof control, 0};
    MUST(recvmsg(socket, &message, MSG_DONTWAIT) == (ssize_t)part.iov_len && !strcmp(found, text));
    if (message.msg_controllen)
        memcpy(&number, CMSG_DATA(control), sizeof number);
    return number;
}

/* A file that the program has, too; a pipe's end, and a socket with an event in it, that only the messages hold. */
static void carry(int type)
{
    eventfd_t count;
    int ends[2], inner[2], pipe_ends[2], file = open("file", O_RDWR | O_CREAT, 0600), event = eventfd(7, 0);
    MUST(socketpair(AF_UNIX, type, 0, ends) == 0 && socketpair(AF_UNIX, type, 0, inner) == 0 && pipe(pipe_ends) == 0);
    put(pipe_ends[1], "before ");
    send_with(inner[0], "event", event);
    put(ends[0], "plain");
    send_with(ends[0], "file", file);
    send_with(ends[0], "pipe", pipe_ends[0]);
    put(ends[0], "between");
    send_with(ends[0], "socket", inner[1]);
    MUST(close(pipe_ends[0]) == 0 && close(inner[0]) == 0 && close(inner[1]) == 0 && close(event) == 0);
    hold();
    MUST(receive(ends[1], "plain") == -1);
    put(receive(ends[1], "file"), "shared");
    MUST(lseek(file, 0, SEEK_CUR) == 6);
    put(pipe_ends[1], "after");
    expect(receive(ends[1], "pipe"), "before after");
    MUST(receive(ends[1], "between") == -1);
    MUST(eventfd_read(receive(receive(ends[1], "socket"), "event"), &count) == 0 && count == 7);
}

static void rights(void)
{
    static const int types[] = {SOCK_STREAM, SOCK_DGRAM, SOCK_SEQPACKET};
    for (int i = 1; i < 3; i++)
        if (!member()) {
            carry(types[i]);
            done();
        }
    carry(types[0]);
}

static int bound(int type, const struct sockaddr_un *name)
{
    int fd = socket(AF_UNIX, type, 0);
    MUST(bind(fd, (const void *)name, sizeof *name) == 0);
    return fd;
}

/* The answer reaches who has asked; and a socket that asks is told which process that was. */
static void senders(void)
{
    struct sockaddr_un from;
    socklen_t octets = sizeof from;
    char text[16];
    int box = bound(SOCK_DGRAM, &box_name);
    MUST(setsockopt(box, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)) == 0);
    pid_t child = member();
    if (!child) {
        int sender = bound(SOCK_DGRAM, &sender_name);
        MUST(connect(sender, (const void *)&box_name, sizeof box_name) == 0);
        put(sender, "");
        put(sender, "question");
        hold();
        expect(sender, "answer");
        done();
    }
    hold();
    MUST(receive(box, "") == child);
    MUST(recvfrom(box, text, sizeof text, 0, (void *)&from, &octets) == 8 && !strcmp(from.sun_path, "sender"));
    MUST(sendto(box, "answer", 6, 0, (void *)&from, octets) == 6);
}

static void sender_gone(void)
{
    int box = bound(SOCK_DGRAM, &box_name), sender = bound(SOCK_DGRAM, &sender_name);
    MUST(sendto(sender, "last", 4, 0, (const void *)&box_name, sizeof box_name) == 4 && close(sender) == 0);
    if (!member()) {
        hold();
        done();
    }
    hold();
    expect(box, "last");
}

static int client(const char *text)
{
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    MUST(connect(fd, (const void *)&box_name, sizeof box_name) == 0);
    put(fd, text);
    return fd;
}

/* As many as may wait: one with its question, one that has left since. */
static void unaccepted(void)
{
    int listener = bound(SOCK_STREAM, &box_name);
    MUST(listen(listener, 1) == 0 && close(client("first")) == 0 && close(accept(listener, NULL, NULL)) == 0);
    if (!member()) {
        int asking = client("question");
        MUST(close(client("gone")) == 0);
        hold();
        expect(asking, "answer");
        done();
    }
    hold();
    int asked = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC), left = accept(listener, NULL, NULL);
    MUST((fcntl(asked, F_GETFL) & O_NONBLOCK) && fcntl(asked, F_GETFD) == FD_CLOEXEC && fcntl(left, F_GETFD) == 0);
    expect(asked, "question");
    put(asked, "answer");
    expect(left, "gone");
    expect(left, "");
    MUST(fcntl(listener, F_SETFL, O_NONBLOCK) == 0 && accept(listener, NULL, NULL) == -1);
}

static const char *queue_name(int number)
{
    static char name[32];
    snprintf(name, sizeof name, "/ccr-shares-%d-%d", first, number);
    return name;
}

static mqd_t filled_queue(int number)
{
    struct mq_attr limits = {.mq_maxmsg = 3, .mq_msgsize = 16};
    mqd_t queue = mq_open(queue_name(number), O_RDWR | O_CREAT, 0600, &limits);
    MUST(mq_send(queue, "one", 4, 1) == 0 && mq_send(queue, "two", 4, 1) == 0 && mq_send(queue, "urgent", 7, 9) == 0);
    return queue;
}

static void is_next(mqd_t queue, const char *text, unsigned priority)
{
    char found[16];
    unsigned told;
    MUST(mq_receive(queue, found, sizeof found, &told) > 0 && !strcmp(found, text) && told == priority);
}

/* One at which a sender waits for room, one that has lost its name, one that nobody has open. */
static void queues(void)
{
    mqd_t all[] = {filled_queue(0), filled_queue(1), filled_queue(2)};
    MUST(mq_unlink(queue_name(1)) == 0 && mq_close(all[2]) == 0);
    if (!member()) {
        others->held++;
        MUST(mq_send(mq_open(queue_name(0), O_WRONLY), "late", 5, 0) == 0);
        done();
    }
    hold();
    MUST(!others->done && mq_open(queue_name(1), O_RDONLY) == -1);
    all[2] = mq_open(queue_name(2), O_RDONLY);
    for (int i = 0; i < 3; i++) {
        is_next(all[i], "urgent", 9);
        is_next(all[i], "one", 1);
        is_next(all[i], "two", 1);
    }
    is_next(all[0], "late", 0);
    MUST(mq_unlink(queue_name(0)) == 0 && mq_unlink(queue_name(2)) == 0);
}

static void notified(void)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1};
    MUST(mq_notify(filled_queue(0), &event) == 0 && mq_unlink(queue_name(0)) == 0);
    hold();
}

KINDS({"rights", rights}, {"senders", senders}, {"sender-gone", sender_gone}, {"unaccepted", unaccepted},
      {"queues", queues}, {"notified", notified})
