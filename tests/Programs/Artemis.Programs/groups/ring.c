/* Numbered tokens go round a ring of processes, and each counts on: none may be missing, and none come twice. */
#include "shares.h"

enum { PROCESSES = 5, IN_FLIGHT = 500, PER_ROUND = 5000 };

static void send_token(int fd, uint64_t token)
{
    MUST(write(fd, &token, sizeof token) == sizeof token);
}

static void pass_on(int from, int to, uint64_t place)
{
    for (uint64_t token, expected = place; read(from, &token, sizeof token) == sizeof token; expected += PROCESSES) {
        MUST(token == expected);
        send_token(to, token + 1);
    }
    _exit((int)place);
}

int main(void)
{
    int start[2], next[2];
    pid_t children[PROCESSES];
    uint64_t sent = 0, received = 0, token;
    setvbuf(stdout, NULL, _IOLBF, 0);
    MUST(pipe(start) == 0);
    int from = start[0];
    for (int place = 1; place < PROCESSES; place++, from = next[0]) {
        MUST(pipe(next) == 0 && (children[place] = fork()) >= 0);
        if (!children[place] && close(start[1]) == 0)
            pass_on(from, next[1], (uint64_t)place);
        MUST(close(from) == 0 && close(next[1]) == 0);
    }
    for (uint64_t round = 1; access("go", F_OK) != 0; printf("%lu\n", round++))
        while (received < round * PER_ROUND) {
            while (sent < received + IN_FLIGHT)
                send_token(start[1], sent++ * PROCESSES + 1);
            MUST(read(from, &token, sizeof token) == sizeof token && token == ++received * PROCESSES);
        }
    close(start[1]);
    for (int place = 1; place < PROCESSES; place++)
        MUST(status_of(children[place]) == place << 8);
    return 0;
}
