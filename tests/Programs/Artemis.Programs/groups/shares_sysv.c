/* System V memory, semaphores and queues keep their ids, keys and contents. */
#include "shares.h"

#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/syscall.h>

enum { OCTETS = 1 << 20 };

static void memory(void)
{
    struct shmid_ds state;
    int id = shmget(IPC_PRIVATE, OCTETS, 0640);
    char *here = shmat(id, NULL, 0);
    MUST(here != (void *)-1 && shmctl(id, IPC_RMID, NULL) == 0);
    strcpy(here + OCTETS / 2, "before");
    if (!member()) {
        char *there = shmat(id, NULL, 0);
        hold();
        strcat(there + OCTETS / 2, " after");
        done();
    }
    hold();
    MUST(wait(NULL) > 0 && !strcmp(here + OCTETS / 2, "before after") && shmctl(id, IPC_STAT, &state) == 0);
    MUST(state.shm_nattch == 1 && state.shm_perm.mode == (SHM_DEST | 0640));
    MUST(shmdt(here) == 0 && shmctl(id, IPC_STAT, &state) == -1);
}

/* One process alone, and nobody has it attached. */
static void detached(void)
{
    int id = shmget(first, OCTETS, IPC_CREAT | IPC_EXCL | 0600);
    MUST(id >= 0 && shmdt(strcpy(shmat(id, NULL, 0), "before")) == 0);
    hold();
    MUST(shmget(first, 0, 0) == id && !strcmp(shmat(id, NULL, 0), "before") && shmctl(id, IPC_RMID, NULL) == 0);
}

static void count_with(int id)
{
    MUST(semop(id, &(struct sembuf){1, 3, 0}, 1) == 0);
    if (!member()) {
        others->held++;
        MUST(semop(id, &(struct sembuf){1, -4, 0}, 1) == 0);
        done();
    }
    hold();
    MUST(semop(id, &(struct sembuf){1, 2, 0}, 1) == 0 && wait(NULL) > 0);
    MUST(semctl(id, 1, GETVAL) == 1 && semctl(id, 0, IPC_RMID) == 0);
}

static void semaphores(void)
{
    count_with(semget(IPC_PRIVATE, 2, 0600));
}

static void change(int id, unsigned short number, short by)
{
    MUST(semop(id, &(struct sembuf){number, by, SEM_UNDO}, 1) == 0);
}

/* What a process has taken and given is undone at its end, unless the value was set since; also in the midst of it. */
static void undone(void)
{
    int id = semget(IPC_PRIVATE, 4, 0600);
    MUST(semctl(id, 0, SETALL, (unsigned short[]){30000, 0, 0, 1}) == 0);
    if (!member()) {
        change(id, 0, -30000);
        change(id, 1, 30000);
        change(id, 2, 1);
        MUST(semctl(id, 2, SETVAL, 5) == 0);
        for (others->held++; access("go", F_OK) != 0; change(id, 3, 1))
            change(id, 3, -1);
        done();
    }
    hold();
    MUST(wait(NULL) > 0 && semctl(id, 0, GETVAL) == 30000 && semctl(id, 1, GETVAL) == 0);
    MUST(semctl(id, 2, GETVAL) == 5 && semctl(id, 3, GETVAL) == 1 && semctl(id, 0, IPC_RMID) == 0);
}

/* No hook sees it made: it might be anybody's. */
static void foreign(void)
{
    count_with((int)syscall(SYS_semget, IPC_PRIVATE, 2, 0600));
}

static void queue(void)
{
    struct {
        long type;
        char text[16];
    } one = {1, "one"}, two = {2, "the second"}, got;
    int id = msgget(IPC_PRIVATE, 0600);
    if (!member()) {
        MUST(msgsnd(id, &two, 11, 0) == 0 && msgsnd(id, &one, 4, 0) == 0);
        hold();
        done();
    }
    hold();
    MUST(msgrcv(id, &got, 16, 0, IPC_NOWAIT) == 11 && got.type == 2 && !strcmp(got.text, two.text));
    MUST(msgrcv(id, &got, 16, 0, IPC_NOWAIT) == 4 && got.type == 1 && !strcmp(got.text, one.text));
    MUST(msgrcv(id, &got, 16, 0, IPC_NOWAIT) == -1 && msgctl(id, IPC_RMID, NULL) == 0);
}

KINDS({"memory", memory}, {"detached", detached}, {"semaphores", semaphores}, {"undone", undone},
      {"foreign", foreign}, {"queue", queue})
