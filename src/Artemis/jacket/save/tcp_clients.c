#define _GNU_SOURCE
#include "tcp_clients.h"
#include <fcntl.h>
#include <poll.h>
#include "arena.h"
#include "holdings.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "tcp_queues.h"

#define PATIENCE_MS 2000
#define UNSENT_GUESS (8 << 20) /* no call tells it to the reader, and the default limit is half of this */

static bool is_writable(long fd)
{
    return RAW(SYS_poll, (&(struct pollfd){(int)fd, POLLOUT, 0}), 1, PATIENCE_MS) == 1;
}

static bool connect_and_send(long fd, const struct waiting_client *client)
{
    RAW(SYS_bind, fd, &client->from, sizeof client->from); /* another port will do too */
    long connected = RAW(SYS_connect, fd, &client->to, sizeof client->to);
    if (connected == -EINPROGRESS && is_writable(fd))
        connected = RAW(SYS_connect, fd, &client->to, sizeof client->to);
    if (connected != 0)
        return false;
    for (uint64_t done = 0; done < client->length;) {
        long put = RAW(SYS_sendto, fd, (const uint8_t *)(client + 1) + done, client->length - done, MSG_NOSIGNAL, 0, 0);
        if (put <= 0 && (put != -EAGAIN || !is_writable(fd)))
            return false;
        done += put > 0 ? (uint64_t)put : 0;
    }
    return !client->has_shut || RAW(SYS_shutdown, fd, SHUT_WR) == 0;
}

/* The handshake enlarges a send buffer that is not locked, up to its limit. */
static bool connect_with_room(long fd, const struct waiting_client *client)
{
    uint32_t doubled = socket_get(fd, SOL_SOCKET, SO_SNDBUF), locks = socket_get(fd, SOL_SOCKET, SO_BUFFERS_SET);
    uint32_t low = socket_get(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT);
    uint64_t most = buffers_set(SEND_BUFFER, BUFFER_MOST, buffer_for(client->length));
    socket_set(fd, SOL_SOCKET, SO_BUFFERS_SET, 0);
    socket_set(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, INT32_MAX);
    bool is_sent = connect_and_send(fd, client);
    socket_set(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, low);
    socket_set(fd, SOL_SOCKET, SO_SNDBUF, doubled / 2);
    socket_set(fd, SOL_SOCKET, SO_BUFFERS_SET, locks);
    buffers_set(SEND_BUFFER, BUFFER_MOST, most);
    return is_sent;
}

bool client_connect(long fd, const struct waiting_client *client)
{
    long flags = RAW(SYS_fcntl, fd, F_GETFL);
    RAW(SYS_fcntl, fd, F_SETFL, flags | O_NONBLOCK);
    bool is_sent = buffer_for(client->length) ? connect_with_room(fd, client) : connect_and_send(fd, client);
    RAW(SYS_fcntl, fd, F_SETFL, flags);
    return is_sent;
}

/* The other end gets a reset, and this socket the error ECONNRESET. */
static void disconnect(long fd)
{
    RAW(SYS_connect, fd, &(struct sockaddr){.sa_family = AF_UNSPEC}, sizeof(struct sockaddr));
}

static void describe(struct descriptor *socket, struct waiting_client *client)
{
    *client = (struct waiting_client){0, (int32_t)socket->fd, tcp_is_in(socket->fd, HAS_SHUT),
                                      ip_address_in(socket->address), ip_address_in(socket->peer_address)};
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = PEER_LISTENER;
    socket_options_save(socket);
}

/* Whatever fails here resets the connection, so that nobody takes a part of the data for all of it. */
static bool put_back(long accepted, struct waiting_client *client)
{
    bool is_saved = (client->fd >= 0 || tcp_is_in(accepted, HAS_GOT_END) || receive_rest(accepted, UNSENT_GUESS)) &&
                    in_flight_save(accepted, client->fd, &client->length);
    disconnect(is_saved && client->fd >= 0 ? client->fd : accepted);
    if (!is_saved)
        return false;
    long fd = client->fd >= 0 ? client->fd : RAW(SYS_socket, client->to.four.sin_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socket_get(fd, SOL_SOCKET, SO_ERROR);
    bool is_back = client_connect(fd, client);
    if (!is_back)
        disconnect(fd);
    if (client->fd < 0)
        RAW(SYS_close, fd);
    return is_back;
}

static bool go_round(const struct descriptor *listener, socket_finder *find)
{
    struct waiting_client *client = table_add(SECTION_CHANNELS, sizeof *client);
    if (!client)
        return false;
    long accepted = RAW(SYS_accept4, listener->fd, &client->from, &(uint32_t){sizeof client->from}, SOCK_CLOEXEC);
    bool is_back = accepted >= 0;
    if (is_back && tcp_is_in(accepted, CLOSED)) { /* its client has reset it */
        table(SECTION_CHANNELS)->used -= sizeof *client;
    } else if (is_back) {
        RAW(SYS_getsockname, accepted, &client->to, &(uint32_t){sizeof client->to});
        struct descriptor *socket = find(endpoint_of(&client->from), endpoint_of(&client->to));
        client->fd = -1;
        if (socket)
            describe(socket, client);
        is_back = put_back(accepted, client);
    }
    RAW(SYS_close, accepted);
    return is_back || fail_number(FAILURE_PASSING, "A connection that waited at TCP socket ", blame(listener->fd),
                                  " of the program could not be saved: try again.");
}

bool queued_clients_save(struct descriptor *listener, uint32_t count, socket_finder *find)
{
    uint32_t backlog = tcp_info_of(listener->fd).tcpi_sacked;
    bool is_saved = true;
    listener->channel = table(SECTION_CHANNELS)->used;
    RAW(SYS_fcntl, listener->fd, F_SETFL, listener->flags | O_NONBLOCK);
    RAW(SYS_listen, listener->fd, INT32_MAX);
    for (uint32_t i = 0; is_saved && i < count; i++)
        is_saved = go_round(listener, find);
    RAW(SYS_listen, listener->fd, backlog);
    RAW(SYS_fcntl, listener->fd, F_SETFL, listener->flags);
    listener->channel_length = table(SECTION_CHANNELS)->used - listener->channel;
    return is_saved;
}

bool early_client_save(struct descriptor *client)
{
    client->channel = table(SECTION_CHANNELS)->used;
    struct waiting_client *saved = table_add(SECTION_CHANNELS, sizeof *saved);
    if (!saved)
        return false;
    describe(client, saved);
    if (!in_flight_save(-1, client->fd, &saved->length))
        return false;
    client->channel_length = table(SECTION_CHANNELS)->used - client->channel;
    return tcp_info_of(client->fd).tcpi_bytes_acked <= 1 || /* only its SYN, so its queue had all the data */
           fail_number(FAILURE_PASSING, "TCP socket ", blame(client->fd),
                       " leads to the program itself, which has not accepted it yet: try again.");
}
